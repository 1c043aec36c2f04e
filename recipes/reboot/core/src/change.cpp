#include "conclave/locksmith_core/change.hpp"

#include <utility>

#include "conclave/base/assert.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {

Change begin_change(Change change, const Action& action, bool has_regressed) {
  if (!action.reverts) {
    CONCLAVE_ASSERT(action.run > change.action.run);
    return {.action = action, .progress = Progress::applying, .had_regressed = has_regressed};
  }
  CONCLAVE_ASSERT(due_revert(change) == action);
  change.progress = Progress::reverting;
  return change;
}

Change end_change(Change change, const std::string& failure) {
  CONCLAVE_ASSERT(change.progress == Progress::applying || change.progress == Progress::reverting);
  if (change.progress == Progress::reverting) {
    change.progress = failure.empty() ? Progress::reverted : Progress::revert_failed;
    if (!failure.empty()) change.failure += "; revert " + failure;
  } else if (failure.empty()) {
    change.progress = Progress::applied;
    change.is_watched = true;
  } else {
    change.progress = Progress::revert_due;
    change.failure = "apply " + failure;
  }
  return change;
}

Change interrupt_change(Change change) {
  if (change.progress != Progress::applying && change.progress != Progress::reverting) return change;
  if (mutants::repeat_interrupted_action) return {};
  return end_change(std::move(change), "was interrupted, because locksmithd or the machine stopped");
}

Change follow_change(Change change, const ChangeFacts& facts) {
  if (facts.regression.empty()) change.had_regressed = false;
  if (change.is_watched && !facts.regression.empty() && (!change.had_regressed || facts.is_stuck)) {
    change.progress = Progress::revert_due;
    change.failure = "regressed: " + facts.regression;
    change.is_watched = false;
  }
  if (facts.is_proving) return change;
  if (change.progress == Progress::applied && !facts.on_trial) change.progress = Progress::done;
  if (!facts.on_probation) change.is_watched = false;
  return change;
}

Change accept_change(Change change) {
  if (change.progress == Progress::revert_due) change.progress = Progress::kept;
  return change;
}

std::optional<Action> due_revert(const Change& change) {
  if (change.progress != Progress::revert_due) return std::nullopt;
  Action revert = change.action;
  revert.reverts = true;
  return revert;
}

}  // namespace conclave::locksmith
