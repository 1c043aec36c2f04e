#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/recipes_core/queue.hpp"

namespace conclave::locksmith::fleet {

using recipes::core::RebootRecord;
using recipes::core::Seat;
using recipes::core::SlotsRecord;

struct Machine {
  std::string id;
  std::string boot;
  std::string host;
};

[[nodiscard]] Result<void> check_machine_id(const std::string& id);
[[nodiscard]] Result<void> check_reboot_slots(std::uint64_t slots);

/// A slot that a machine has; it hangs on no lease.
struct RebootHolding {
  Guard guard;
  RebootRecord record;
  [[nodiscard]] Revision token() const { return guard.create_revision; }
};

struct RebootView {
  SlotsRecord budget;
  Revision budget_mod;  ///< zero: there is no record yet
  std::vector<RebootHolding> holders;
  std::vector<Seat> waiters;
  std::uint64_t over_committed = 0;
  Revision revision;
};

/// One machine's part in a Group, for programs other than locksmith's daemon. conclave/recipes/reboot_lock.hpp tells what it
/// promises. A value: its calls outlive it.
class RebootLock {
 public:
  /// `slots`: what the group gets when nobody made it yet.
  RebootLock(HubPtr hub, KeeperOptions keeper, std::string group, Machine machine, std::uint64_t slots)
      : group_(std::move(hub), std::move(keeper), std::move(group)), slots_(group_.slots()), machine_(std::move(machine)),
        initial_slots_(slots) {}

  [[nodiscard]] Task<Result<RebootHolding>> acquire(std::string reason, std::int64_t deadline_millis, Call call) const {
    return recipes::core::outlast_outages<RebootHolding>(
        slots_.store(), std::move(call),
        [self = *this, reason, deadline_millis](const Call& attempt) { return take(self, reason, deadline_millis, attempt); });
  }
  [[nodiscard]] Task<Result<std::optional<RebootHolding>>> mine(Call call) const {
    return find(*this, machine_.id, std::move(call));
  }
  [[nodiscard]] Task<Result<bool>> release(Call call) const { return give_back(machine_.id, Deed::released, std::move(call)); }
  [[nodiscard]] Task<Result<bool>> evict(std::string machine, Call call) const {
    return give_back(std::move(machine), Deed::evicted, std::move(call));
  }
  struct Change {
    std::optional<std::uint64_t> slots;
    std::optional<bool> paused;
  };
  [[nodiscard]] Task<Result<bool>> change(Change change, Call call) const { return change_budget(*this, change, std::move(call)); }
  [[nodiscard]] Task<Result<RebootView>> view(Call call) const { return look(*this, Waiters::listed, std::move(call)); }

 private:
  /// A whole fleet may wait in the queue, so only view() lists it.
  enum class Waiters : std::uint8_t { omitted, listed };
  static Task<Result<RebootHolding>> take(RebootLock self, std::string reason, std::int64_t deadline_millis, Call call);
  static Task<Result<std::optional<RebootHolding>>> find(RebootLock self, std::string machine, Call call);
  [[nodiscard]] Task<Result<bool>> give_back(std::string machine, Deed deed, Call call) const;
  static Task<Result<bool>> change_budget(RebootLock self, Change change, Call call);
  static Task<Result<RebootView>> look(RebootLock self, Waiters waiters, Call call);

  Group group_;
  recipes::core::RebootSlots slots_;
  Machine machine_;
  std::uint64_t initial_slots_;
};

}  // namespace conclave::locksmith::fleet
