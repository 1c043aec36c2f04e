#include "deadlines.hpp"

namespace conclave::grpc {

Deadlines::Handle Deadlines::add(Duration after, Owner& owner) {
  const Handle handle = owners_.emplace(Clock::now() + after, &owner);
  if (!timer_expiry_ || handle->first < *timer_expiry_) wait();
  return handle;
}

void Deadlines::wait() {
  timer_expiry_ = owners_.begin()->first;
  timer_.expires_at(*timer_expiry_);
  timer_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) expire();
  });
}

void Deadlines::expire() {
  timer_expiry_.reset();
  const Clock::time_point now = Clock::now();
  while (!owners_.empty() && owners_.begin()->first <= now) {
    Owner* const owner = owners_.begin()->second;
    owners_.erase(owners_.begin());
    owner->deadline_passed();
  }
  if (!owners_.empty() && !timer_expiry_) wait();
}

}  // namespace conclave::grpc
