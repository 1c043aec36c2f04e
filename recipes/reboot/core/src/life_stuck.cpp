#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/life.hpp"

/// The two ways on for a machine whose checks or post-reboot hooks keep failing: another reboot, and an operator's acceptance.
namespace conclave::locksmith {

bool Life::is_recovering() const { return stage_ == Stage::checking || stage_ == Stage::restoring || stage_ == Stage::verifying; }

/// The machine keeps its slot for that reboot, because otherwise the next machine would get the update that broke this one.
bool Life::reboot_again(const Now& now, Effects& out) {
  CONCLAVE_ASSERT(stalled_since_.has_value());
  const bool is_new = need_.wish > journal_.wish;
  const bool is_pending = is_recovering() && !need_.wish.is_zero() && journal_.boot == boot_;
  const bool may_be_starting = !needs_operator_ && now.time - *stalled_since_ < options_.health_hold;
  if (!(is_new || is_pending) || may_be_starting || options_.strategy == Strategy::off) return false;
  if (is_new && is_recovering()) {  // from now on any reboot fulfils the request, also one by hand
    journal_.boot = boot_;
    journal_.wish = need_.wish;
    out.emplace_back(todo::Save{journal_});
  }
  if (not_before_ && now.time < *not_before_) return false;
  if (!slot_.is_zero()) {
    // These two can last for days, and are known without running any gate.
    const bool is_paused = now.group == GroupState::paused;
    is_readmitting_ = now.window_open && !is_paused;
    if (!is_readmitting_) readmission_obstacle_ = is_paused ? now.group_detail : "the reboot window is closed";
    if (!readmission_obstacle_.empty()) detail_ += "; the requested reboot waits: " + readmission_obstacle_;
    if (is_readmitting_) out.emplace_back(todo::Look{});
    return is_readmitting_;
  }
  // Without a slot it has to queue, and undoes its drain first as far as it can.
  const std::string why = "still failing; another reboot was requested";
  failed_ = false;
  if (stage_ == Stage::checking) {
    enter_for_good(Stage::restoring, out, why);
    out.emplace_back(todo::PostHooks{});
  } else if (stage_ == Stage::undoing) {
    end_attempt(now, out);
  } else {
    release(Stage::releasing, why, out);
  }
  return true;
}

void Life::readmit(const happened::Looked& looked, const Now& now, Effects& out) {
  need_ = looked.need;
  if (looked.goes_down) return refuse_readmission("a shutdown is in progress", now);
  if (auto why = why_not(looked, now)) return refuse_readmission(std::move(why->detail), now);
  if (!looked.missing_report.empty()) return refuse_readmission(looked.missing_report, now);
  failed_ = false;
  begin_drain(now, out);
}

void Life::refuse_readmission(std::string why, const Now& now) {
  is_readmitting_ = false;
  readmission_obstacle_ = std::move(why);
  wake_in(options_.retry_pause, now);
}

void Life::on(const happened::Accepted&, const Now&, Effects&) {
  if (!is_recovering() || cause_ != Cause::health) return;
  cause_ = Cause::none;
  detail_ = "accepted by an operator";
  needs_operator_ = has_passed_ = false;
  stalled_since_.reset();
}

}  // namespace conclave::locksmith
