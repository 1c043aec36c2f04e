#include "conclave/locksmith_core/failure_history.hpp"

#include <utility>

#include "mutants.hpp"

namespace conclave::locksmith {
namespace {

constexpr std::size_t lasting_runs = 3;
/// Four longer failures reach this, or ten single runs. A command that fails on 1 % of its runs stays far below, also beside a
/// deploy.
constexpr std::size_t returning_runs = 10;

}  // namespace

bool FailureHistory::keeps_returning() const { return recent_.count() >= returning_runs; }

void FailureHistory::record_pass(Instant now, Duration hold) {
  has_passed_ = true;
  recent_ <<= 1;
  if (std::exchange(streak_, 0) != 0) changed_ = now;
  if (now - changed_ >= hold) doubts_ = 0;
}

bool FailureHistory::record_failure(const std::string& detail, Instant now, Duration hold) {
  if (++streak_ == 1) changed_ = now;
  if (++doubts_ == 1) first_detail_ = detail;
  recent_ <<= 1;
  recent_[0] = streak_ <= lasting_runs;
  const bool has_lasted = streak_ >= lasting_runs && now - changed_ >= hold;
  return has_lasted || keeps_returning() || mutants::count_each_failure;
}

}  // namespace conclave::locksmith
