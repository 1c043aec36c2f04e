#include "recovery_timer.hpp"
#include <algorithm>
#include <utility>
#include "conclave/base/duration_text.hpp"
#include "conclave/doctor/wording.hpp"

namespace conclave::lifecycle {

bool RecoveryTimer::wants_survey(const Context& member) {
  if (member.config.recover_after == Duration(0) || member.order) return false;
  if (!surveyed_) surveyed_ = member.now;
  // Each survey lists the backup.
  return member.now - *surveyed_ >= std::min<Duration>(member.config.recover_after / 4, seconds(5));
}

void RecoveryTimer::postpone(const Context& member, const std::string& why) {
  certain_since_.reset();
  if (postponed_ && member.now - *postponed_ < seconds(60)) return;
  postponed_ = member.now;
  member.log.warning("the recovery is postponed", {{"why", why}});
}

void RecoveryTimer::judge(Context& member, const Result<Findings>& findings) {
  surveyed_ = member.now;
  if (!findings) return postpone(member, findings.error().message());
  const Diagnosis& diagnosis = findings->diagnosis;
  const std::vector<StateCopy> earlier = std::exchange(stored_, findings->survey.stored);
  if (!diagnosis.leader.empty() && member.waiting) return postpone(member, diagnosis.leader + " leads the cluster");
  if (diagnosis.step != Diagnosis::Step::recover || diagnosis.targets.front() != member.self.name) return certain_since_.reset();
  if (const auto growth = doctor::growth_of_backup(diagnosis.newest->history, earlier, stored_))
    return postpone(member, text_of(std::span(&*growth, 1), diagnosis));
  const RecoveryOrder order{RecoveryOrder::Origin::deadline};
  const RecoveryVerdict found = judge_recovery(findings->survey, diagnosis, member.self.name, order);
  if (found.kind != RecoveryVerdict::Kind::proceed) return postpone(member, text_of(found.reasons, diagnosis));
  if (!certain_since_) {
    certain_since_ = member.now;
    member.log.warning("no quorum can return; recovering unless that changes",
                       {{"after", duration_text(member.config.recover_after)}, {"from", describe(*diagnosis.newest)}});
  }
  if (member.now - *certain_since_ >= member.config.recover_after && !member.order)
    member.order = Order{Order::Kind::recover, order, "--recover-after has passed"};
}

}  // namespace conclave::lifecycle
