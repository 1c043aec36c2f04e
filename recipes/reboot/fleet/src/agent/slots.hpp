#pragma once

#include <memory>
#include <optional>

#include "conclave/locksmith_core/slot_ownership.hpp"
#include "conclave/locksmith_fleet/group.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Queues for the machine's slot, finds it again after a restart, and releases it.
class SlotKeeper {
 public:
  explicit SlotKeeper(AgentCore& agent);

  void queue(const todo::Queue& what);
  void leave_queue();
  Detached release(todo::Release what);
  Detached fulfil(Revision wish);

  /// Looks for a slot that the machine has left in another group, if that is still to be done.
  Task<Result<bool>> search(Call call);
  /// Tells the life about its slot. Returns whether that is another one than at the last call.
  bool read(const GroupView& view);
  [[nodiscard]] const SlotView* own_slot(const GroupView& view) const;
  [[nodiscard]] const SlotOwnership& ownership() const { return ownership_; }
  void on_revision(Revision revision, bool is_other_cluster) { ownership_.on_revision(revision, is_other_cluster); }

  void note_look(const SlotView& slot) { first_in_ = slot.claim.is_first ? std::optional(slot.claim.run) : std::nullopt; }
  /// The rollout in which the slot of the last Look is the first.
  [[nodiscard]] std::optional<RunId> first_in() const { return first_in_; }

 private:
  Detached wait_in_queue(Claim claim, Instant not_before, Call call);
  Detached report_silence(std::string freeze);

  AgentCore& agent_;
  SlotOwnership ownership_;
  std::shared_ptr<recipes::core::Signal> leave_queue_;
  std::optional<RunId> first_in_;
};

}  // namespace conclave::locksmith::fleet
