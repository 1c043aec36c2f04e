#include "batch_queue.hpp"

#include <algorithm>
#include <utility>

#include "mutants.hpp"

namespace conclave::engine {

std::vector<PendingCommand> BatchQueue::add(const Flow& flow, PendingCommand command) {
  const Flow own = mutants::share_one_queue ? Flow() : flow;
  const std::size_t bytes = cost_of(command.command);
  std::vector<PendingCommand> refused;
  while (queue_.bytes() + bytes > config_.pending_bytes_max) {
    auto evicted = queue_.evict_for(own, bytes);
    if (!evicted) {
      refused.push_back(std::move(command));
      return refused;
    }
    refused.push_back(std::move(evicted->value));
  }
  const Lane lane = command.visited_keys > config_.window_keys / 64 ? Lane::large : lane_of(config_, own, command.command);
  queue_.push(own, lane, bytes, std::move(command));
  return refused;
}

/// Renewals go first, but not twice in a row, and the two lanes of writes take turns. So no lane can starve another.
std::span<const PendingCommand> BatchQueue::next_batch() {
  if (!batch_.empty()) return batch_;
  auto order = all_lanes;
  if (small_began_) std::swap(order[1], order[2]);
  if (renewals_began_) std::ranges::rotate(order, order.begin() + 1);
  std::vector<Item> chosen;
  chosen.reserve(std::min(queue_.size(), config_.batch_commands_max));
  std::size_t bytes = 0;
  const auto fits = [&](Lane lane) {
    const Item* const next = queue_.front(lane);
    // A renewal has eight bytes, and takes as long to apply as a small write.
    if (next == nullptr || unapplied_bytes_[lane] >= config_.window_bytes / (lane == Lane::renewal ? 16 : 1)) return false;
    if (unapplied_keys_[lane] + batch_keys_[lane] >= config_.window_keys) return false;
    return chosen.empty() || (bytes + next->bytes <= config_.batch_bytes_max && chosen.size() < config_.batch_commands_max);
  };
  for (auto* lane = std::ranges::find_if(order, fits); lane != order.end(); lane = std::ranges::find_if(order, fits)) {
    const Item& item = chosen.emplace_back(queue_.pop(*lane));
    bytes += item.bytes;
    batch_bytes_[*lane] += item.bytes;
    batch_keys_[*lane] += item.value.visited_keys;
  }
  if (chosen.empty()) return {};
  renewals_began_ = chosen.front().lane == Lane::renewal;
  if (!renewals_began_) small_began_ = chosen.front().lane == Lane::small;
  if (!std::ranges::is_sorted(chosen, {}, &Item::arrival)) std::ranges::sort(chosen, {}, &Item::arrival);
  for (Item& item : chosen) batch_.push_back(std::move(item.value));
  return batch_;
}

std::size_t BatchQueue::on_proposed(Index index) {
  std::size_t bytes = 0;
  for (const Lane lane : all_lanes) {
    unapplied_bytes_[lane] += batch_bytes_[lane];
    unapplied_keys_[lane] += batch_keys_[lane];
    bytes += batch_bytes_[lane];
  }
  unapplied_.push_back({index, std::exchange(batch_bytes_, {}), std::exchange(batch_keys_, {})});
  batch_.clear();
  return bytes;
}

void BatchQueue::on_applied(Index index) {
  for (; !unapplied_.empty() && unapplied_.front().index <= index; unapplied_.pop_front()) {
    for (const Lane lane : all_lanes) {
      unapplied_bytes_[lane] -= unapplied_.front().bytes[lane];
      unapplied_keys_[lane] -= unapplied_.front().keys[lane];
    }
  }
}

std::vector<PendingCommand> BatchQueue::take_all() {
  std::vector<PendingCommand> all = std::exchange(batch_, {});
  while (!queue_.empty()) {
    for (const Lane lane : all_lanes)
      if (queue_.front(lane) != nullptr) all.push_back(queue_.pop(lane).value);
  }
  unapplied_.clear();
  unapplied_bytes_ = batch_bytes_ = {};
  unapplied_keys_ = batch_keys_ = {};
  return all;
}

}  // namespace conclave::engine
