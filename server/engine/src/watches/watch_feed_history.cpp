/// What a WatchFeed reads from disk for watches that catch up, and the memory that they take.
#include <algorithm>
#include <bit>

#include "watch_feed.hpp"

namespace conclave::engine {
namespace {

/// What they bring is counted only when it has come.
constexpr std::size_t history_reads_max = 16;
constexpr std::uint64_t step_bytes_min = std::uint64_t{32} << 10U;

}  // namespace

/// A power of two, so that watches mostly cut a revision alike and share its frames.
std::size_t WatchFeed::step_bytes() const { return std::max(std::bit_floor(memory_.fair_bytes()), step_bytes_min); }

bool WatchFeed::may_catch_up(ConnectionId id, Connection& connection) {
  if (!connection.queue.has_room()) return false;
  if (connection.queue.fits(connection.need)) return true;
  starved_.insert(id);
  context_.starved_at = context_.now;
  return false;
}

WatchFeed::Watch* WatchFeed::reading_watch(const Key& key) {
  const auto connection = connections_.find(key.first);
  if (connection == connections_.end()) return nullptr;
  const auto watch = connection->second.watches.find(key.second);
  return watch != connection->second.watches.end() && watch->second.reading ? &watch->second : nullptr;
}

void WatchFeed::ask_for_history() {
  for (; !history_wanted_.empty() && history_reads_.size() < history_reads_max; history_wanted_.pop_front()) {
    const Key key = history_wanted_.front();
    Watch* const watch = reading_watch(key);
    if (watch == nullptr) continue;
    Connection& connection = connections_.at(key.first);
    if (connection.mid_revision.value_or(key.second) != key.second || !may_catch_up(key.first, connection)) {
      watch->reading = false;
      serve(key);
      continue;
    }
    // The reads for one connection must fit into its queue together, or all but the first would be discarded and repeated.
    const std::size_t shares = std::min(2 * connection.watches.size() - 1, 2 * history_reads_max);
    const std::size_t queue_share = std::max(connection.queue.window() / shares, step_bytes_min);
    const std::size_t bytes = std::min({context_.config.history_read_bytes, step_bytes(), queue_share});
    const std::size_t frame_bytes = context_.config.event_frame_bytes;
    // Each write moves the window in memory, so a watch that read only up to its start would have to read again and again.
    const Revision before_window = context_.machine->window_start().prev();
    const Revision to = std::max(watch->next, before_window.plus(context_.machine->revision().minus(before_window) / 2));
    history_reads_[next_token_] = {key, to, watch->group, watch->position};
    context_.ports.state.read_history(
        next_token_++, index_->spec(watch->group), watch->next, to,
        {bytes, watch->collects ? frame_bytes : std::min(frame_bytes, step_bytes()), watch->position});
  }
}

void WatchFeed::on_history(HistoryRead read) {
  const auto asked = history_reads_.extract(read.token);
  Watch* const watch = asked.empty() ? nullptr : reading_watch(asked.mapped().watch);
  if (watch == nullptr) return;
  const auto& [key, to, group, position] = asked.mapped();
  // The store has taken over a snapshot whose machine is still to come: until then the watch counts as reading.
  if (read.compacted && watch->next >= context_.machine->compacted()) return;
  watch->reading = false;
  serve(key);
  if (read.from != watch->next || group != watch->group || position != watch->position) return;  // of an earlier watch of that id
  if (read.compacted) return end(key, {Errc::compacted, context_.machine->meta().first_watchable(watch->next)});
  if (read.damaged) return end(key, {Errc::corruption, {}});
  Connection& connection = connections_.at(key.first);
  // What cannot be sent now is read again, rather than kept.
  if (!read.batches.empty() && (connection.mid_revision.value_or(key.second) != key.second || !may_catch_up(key.first, connection)))
    return;
  for (const auto& batch : read.batches)
    if (!deliver_past(key, connection, *watch, batch, read.rest)) return;
  // Without batches nothing changed up to `to`, as in the revision that a store begins with. The window may have moved on
  // meanwhile.
  if (!read.covered.is_zero() || read.batches.empty())
    watch->next = std::max(watch->next, (read.covered.is_zero() ? to : read.covered).next());
}

}  // namespace conclave::engine
