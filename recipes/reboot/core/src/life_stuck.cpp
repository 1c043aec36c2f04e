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
  // These obstacles can last for days, and are known without running any gate.
  if (now.group == GroupState::paused)
    readmission_obstacle_ = now.group_detail;
  else if (!now.window_open)
    readmission_obstacle_ = "the reboot window is closed";
  else if (is_requeued_)
    readmission_obstacle_ = "it is in the queue for a slot";
  else
    is_readmitting_ = true;
  if (!readmission_obstacle_.empty()) detail_ += "; the requested reboot waits: " + readmission_obstacle_;
  if (is_readmitting_) out.emplace_back(todo::Look{});
  return is_readmitting_;
}

void Life::readmit(const happened::Looked& looked, const Now& now, Effects& out) {
  need_ = looked.need;
  if (looked.goes_down) return refuse_readmission("a shutdown is in progress", now);
  slot_ = looked.token;
  if (slot_.is_zero() && need_.needed && needs_slot(options_.strategy, now.cluster)) {
    // An evicted machine queues from where it is, because undoing its drain would send traffic to a broken machine.
    if (auto obstacle = why_not_queue(now)) return refuse_readmission(std::move(obstacle->detail), now);
    is_requeued_ = true;
    out.emplace_back(todo::Queue{need_.reason, need_.priority});
    return refuse_readmission({}, now);
  }
  if (auto why = why_not(looked, now))
    return refuse_readmission(why->detail + (looked.moved ? "; reboot the machine by hand" : ""), now);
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
