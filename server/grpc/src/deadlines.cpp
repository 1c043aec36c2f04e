#include "deadlines.hpp"

namespace conclave::grpc {

Deadlines::Place Deadlines::add(Duration after, Owner& owner) {
  const Place place = owners_.emplace(Clock::now() + after, &owner);
  if (!awaited_ || place->first < *awaited_) wait();
  return place;
}

void Deadlines::wait() {
  awaited_ = owners_.begin()->first;
  timer_.expires_at(*awaited_);
  timer_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) look();
  });
}

void Deadlines::look() {
  awaited_.reset();
  const Clock::time_point now = Clock::now();
  while (!owners_.empty() && owners_.begin()->first <= now) {
    Owner* const owner = owners_.begin()->second;
    owners_.erase(owners_.begin());
    owner->deadline_passed();
  }
  if (!owners_.empty() && !awaited_) wait();
}

}  // namespace conclave::grpc
