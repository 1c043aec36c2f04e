#include "purge_schedule.hpp"

#include <algorithm>

namespace conclave::storage {
namespace {

/// With a pause of an hour, purges write 150 KB a second at most, on average.
constexpr double purged_bytes_per_pause = 512 << 20;

}  // namespace

PurgeSchedule::PurgeSchedule(Revision compacted, Duration pause, Clock::time_point now)
    : pause_(pause), compacted_at_start_(compacted), settled_at_(now + pause / 30), next_(now) {}

bool PurgeSchedule::is_due(Revision compacted, Clock::time_point now) const {
  return now >= next_ && compacted > purged_ && (compacted > compacted_at_start_ || now >= settled_at_);
}

/// When the runs and the log are rewritten, they lose all replaced values, compacted or not. With a retention of a week, they
/// therefore need a purge only once a week.
PurgeSchedule::Scope PurgeSchedule::begin(const mvcc::MetaRow& state, Clock::time_point now) {
  purged_ = state.compacted;
  bytes_ = 0;
  next_ = now + pause_;
  if (state.compacted <= rewritten_) return Scope::history;
  rewritten_ = state.revision;
  return Scope::all;
}

void PurgeSchedule::count(std::uint64_t bytes, Clock::time_point now) {
  bytes_ += bytes;
  const double pauses = std::max(1.0, static_cast<double>(bytes_) / purged_bytes_per_pause);
  next_ = now + std::chrono::duration_cast<Duration>(pause_ * pauses);
}

}  // namespace conclave::storage
