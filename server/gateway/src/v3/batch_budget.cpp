#include "batch_budget.hpp"

#include <algorithm>
#include <utility>

namespace conclave::gateway {

void BatchBudget::add(const void* stream, std::size_t bytes, std::function<void()> go_on) {
  auto share = std::ranges::find(shares_, stream, &Share::stream);
  if (share == shares_.end()) share = shares_.insert(share, {stream});
  share->bytes += bytes;
  share->go_on = std::move(go_on);
  bytes_ += bytes;
  resume();
}

void BatchBudget::release(const void* stream) {
  const auto share = std::ranges::find(shares_, stream, &Share::stream);
  if (share == shares_.end()) return;
  bytes_ -= share->bytes;
  shares_.erase(share);
  resume();
}

/// It searches anew after each call, which may change the list.
void BatchBudget::resume() {
  for (;;) {
    const auto next = std::ranges::find_if(shares_, [](const Share& share) { return share.go_on != nullptr; });
    if (next == shares_.end() || (next != shares_.begin() && bytes_ >= bytes_max_)) return;
    std::exchange(next->go_on, nullptr)();
  }
}

}  // namespace conclave::gateway
