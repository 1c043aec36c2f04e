#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/locksmith_core/life.hpp"

namespace conclave::locksmith {

/// Which slots belong to a machine. It may have moved to another group or id, and another machine may use its id.
/// Each `noted` is the token in the machine's journal.
class SlotOwnership {
 public:
  struct SlotInGroup {
    std::string group;
    SlotView slot;
  };

  SlotOwnership(std::string group, Claim machine, std::string system_host)
      : group_(std::move(group)), machine_(std::move(machine)), system_host_(std::move(system_host)) {}

  /// For a slot under the machine's id in its group.
  [[nodiscard]] bool is_own(const SlotView& slot, Revision noted) const;
  /// Says who keeps the machine up with a slot, and why. Empty if nobody does, or if `locksmithctl reboot` overrides that.
  [[nodiscard]] std::string hold_in(const GroupView& view) const;
  /// The machine's slot, in its group or left behind; null if it has none, or if that is a hold.
  [[nodiscard]] const SlotView* own_slot(const GroupView& view, Revision noted) const;
  /// Whether the next machine may take this slot of the machine away at any moment, because its registration has expired.
  [[nodiscard]] bool may_be_auto_released(const SlotView& slot, const GroupView& view) const;
  /// What the group tells `life` about its slot, if anything.
  [[nodiscard]] std::optional<Event> read(const GroupView& view, const Life& life);
  /// The machine's slot at the last read(); its token is zero if there was none.
  [[nodiscard]] const SlotView& seen() const { return seen_; }

  /// All groups are searched before the first queueing, and again after each slot that was left behind is released.
  [[nodiscard]] bool needs_search() const { return needs_search_; }
  void search(const std::vector<SlotInGroup>& all, Revision noted);
  /// The slot with this token, if the machine acquired it before its group or id changed; otherwise null.
  [[nodiscard]] const SlotInGroup* left_behind(Revision token) const;

  void on_released(Revision token);
  [[nodiscard]] bool was_released(Revision token) const { return token <= released_; }
  /// A restored cluster may have slots that were released since, and an empty one counts its revisions from the start.
  void on_revision(Revision revision, bool is_other_cluster);

  /// For people, or empty: who else has a slot under this machine's id, and which slot may have been left behind.
  [[nodiscard]] const std::string& other_slot() const { return other_slot_; }
  [[nodiscard]] const std::string& doubtful_slot() const { return doubtful_slot_; }

 private:
  [[nodiscard]] bool is_here(const Claim& claim) const { return claim.host == machine_.host || claim.host == system_host_; }

  std::string group_;
  Claim machine_;
  std::string system_host_;
  SlotView seen_;
  Revision released_;
  bool needs_search_ = true;
  std::optional<SlotInGroup> left_behind_;
  std::string other_slot_;
  std::string doubtful_slot_;
};

}  // namespace conclave::locksmith
