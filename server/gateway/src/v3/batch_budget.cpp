#include "batch_budget.hpp"

#include <algorithm>
#include <asio/post.hpp>
#include <utility>

namespace conclave::gateway {
namespace {

constexpr std::size_t batch_budget_bytes = std::size_t{128} << 20;

}  // namespace

void BatchBudget::add(const void* stream, std::size_t bytes, std::function<void()> go_on) {
  {
    const std::scoped_lock lock(pool_.mutex_);
    auto share = std::ranges::find(pool_.shares_, stream, &Pool::Share::stream);
    if (share == pool_.shares_.end()) share = pool_.shares_.insert(share, {stream});
    share->bytes += bytes;
    pool_.bytes_ += bytes;
  }
  waiting_[stream] = std::move(go_on);
  resume();
}

void BatchBudget::release(const void* stream) {
  waiting_.erase(stream);
  const std::scoped_lock lock(pool_.mutex_);
  const auto share = std::ranges::find(pool_.shares_, stream, &Pool::Share::stream);
  if (share == pool_.shares_.end()) return;
  pool_.bytes_ -= share->bytes;
  pool_.shares_.erase(share);
  for (BatchBudget* const thread : pool_.threads_) asio::post(thread->io_, [thread] { thread->resume(); });
}

bool BatchBudget::may_go_on(const void* stream) const {
  const std::scoped_lock lock(pool_.mutex_);
  return pool_.bytes_ < batch_budget_bytes || pool_.shares_.front().stream == stream;
}

/// It searches anew after each call, which may change the map.
void BatchBudget::resume() {
  for (;;) {
    const auto next = std::ranges::find_if(waiting_, [&](const auto& waiter) { return may_go_on(waiter.first); });
    if (next == waiting_.end()) return;
    waiting_.extract(next).mapped()();
  }
}

}  // namespace conclave::gateway
