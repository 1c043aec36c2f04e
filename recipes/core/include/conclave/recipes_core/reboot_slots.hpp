#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/recipes_core/place.hpp"

namespace conclave::recipes::core {

/// A slot that the machine has already.
struct HeldSlot {
  Guard guard;
  std::string record;  ///< replaces the stored record, and must differ from it
};

/// A free slot that a policy allows the machine to take.
struct SlotOffer {
  std::uint64_t number = 0;
  std::string record{};
  Revision seen{};                   ///< the revision at which the policy read the slots
  Revision settings{};               ///< the mod revision of the group's record in that read
  Txn with{};                        ///< further conditions and writes of the grant
  std::vector<Op> undo{};            ///< further writes if the grant is taken back
  Instant expires = Instant::max();  ///< a grant that is not confirmed by then is taken back
};

/// Decides when a machine may have a slot. An object serves one call of RebootSlots::take(), which ends at its first error.
/// queue_entry() and offer() decide from the last read(). They return nothing to have the group read again, usually after a wait.
class SlotPolicy {
 public:
  virtual ~SlotPolicy() = default;
  /// Reads the group. If the machine has a place in the queue, waits first until its turn may have come.
  virtual Task<Result<std::optional<HeldSlot>>> read(Entered& queued, Call call) = 0;
  virtual Task<Result<std::optional<PlaceRequest>>> queue_entry(Call call) = 0;
  virtual Task<Result<std::optional<SlotOffer>>> offer(PlacePtr place, Call call) = 0;
  /// The last offer was not granted, because the group has changed.
  virtual Result<void> on_conflict() { return {}; }
};

/// The slots of one reboot group, and the algorithm by which every kind of client takes and releases them. A slot has no lease,
/// so it outlives its process and the reboot. Whatever the policy, a slot is granted only if the group's record is unchanged and
/// no other slot was granted since the policy's read, and no machine gets two.
class RebootSlots {
 public:
  /// `group` is the key of the group's record.
  RebootSlots(HubPtr hub, KeeperOptions keeper, std::string group)
      : hub_(std::move(hub)), keeper_(std::move(keeper)), group_(std::move(group)) {}

  /// Returns the slot of the policy's last read or offer. A grant with an unknown outcome is taken back in the background, and
  /// is reported as a definite error. `policy` must outlive the task.
  [[nodiscard]] Task<Result<Guard>> take(std::string machine, SlotPolicy& policy, Call call) const {
    return run_take(*this, std::move(machine), policy, std::move(call));
  }
  /// Waits until this client has taken back such grants. Before that, a read can show a slot that is about to go.
  [[nodiscard]] Task<Result<bool>> settle(const std::string& machine, Call call) const {
    return await_undo(hub_, machine_key(machine), std::move(call));
  }
  /// Makes the error of a take() definite, for a machine that had its slot before the call.
  [[nodiscard]] Error error_of_holder(Error error) const;
  /// The transaction that releases this slot, and no later one with the same number.
  [[nodiscard]] Txn release(const std::string& machine, const std::string& slot, Revision token) const;

  [[nodiscard]] Store& store() const { return hub_->store(); }
  [[nodiscard]] const std::string& group_key() const { return group_; }
  [[nodiscard]] std::string slots_directory() const { return group_ + "//slot/"; }
  [[nodiscard]] std::string queue_directory() const { return group_ + "//queue/"; }
  [[nodiscard]] std::string machine_key(const std::string& machine) const { return group_ + "//machine/" + machine; }
  [[nodiscard]] std::string slot_key(std::uint64_t number) const;

 private:
  static Task<Result<Guard>> run_take(RebootSlots self, std::string machine, SlotPolicy& policy, Call call);
  static Task<Result<bool>> await_undo(HubPtr hub, std::string machine_key, Call call);
  [[nodiscard]] Task<Result<std::optional<Guard>>> grant(std::string machine, PlacePtr place, SlotPolicy& policy, Call call) const;

  HubPtr hub_;
  KeeperOptions keeper_;
  std::string group_;
};

}  // namespace conclave::recipes::core
