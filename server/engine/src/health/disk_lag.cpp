#include "disk_lag.hpp"

#include "conclave/base/assert.hpp"

namespace conclave::engine {

void DiskLag::on_writes_done(std::uint64_t count, Instant now) {
  last_done_ = now;
  CONCLAVE_ASSERT(count <= writes_.size());
  writes_.erase(writes_.begin(), writes_.begin() + static_cast<std::ptrdiff_t>(count));
}

void DiskLag::on_proposed(Index index, std::size_t bytes, Instant now) {
  unflushed_.push_back({index, bytes, now});
  unflushed_bytes_ += bytes;
}

void DiskLag::on_durable(Index index) {
  for (; !unflushed_.empty() && unflushed_.front().index <= index; unflushed_.pop_front())
    unflushed_bytes_ -= unflushed_.front().bytes;
}

void DiskLag::forget_proposed() {
  unflushed_.clear();
  unflushed_bytes_ = 0;
}

bool DiskLag::may_run_ahead(Instant now) const { return waited(now) >= config_.tick && !is_too_far_behind(now); }

bool DiskLag::is_too_far_behind(Instant now) const {
  const Duration lag_max = 10 * config_.election_timeout;
  return unflushed_bytes_ >= config_.unflushed_bytes_max || waited(now) >= lag_max ||
         (!unflushed_.empty() && now - unflushed_.front().proposed >= lag_max);
}

}  // namespace conclave::engine
