#include "conclave/recipes/reboot_lock.hpp"

#include <algorithm>

#include "conclave/locksmith_fleet/reboot_lock.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/recipes_core/names.hpp"
#include "hold_access.hpp"
#include "work_item.hpp"

namespace conclave::recipes {

namespace fleet = locksmith::fleet;

namespace {

std::string first_line_of(const char* path) {
  const std::string text = posix::read_file(path).bytes;
  return text.substr(0, text.find('\n'));
}

fleet::Machine machine_of(const RebootLockOptions& options) {
  const std::string owner = default_owner();
  return {options.machine.empty() ? first_line_of("/etc/machine-id") : options.machine,
          options.boot.empty() ? first_line_of("/proc/sys/kernel/random/boot_id") : options.boot,
          options.host.empty() ? owner.substr(0, owner.rfind(':')) : options.host};
}

Result<void> check(const std::string& group, const RebootLockOptions& options) {
  if (!options.obey_policy)
    return fail(Errc::invalid_argument, "a reboot lock always obeys its group's policy; remove obey_policy, or use a group without one");
  if (auto valid = fleet::check_reboot_slots(options.slots); !valid) return valid;
  return core::check_name(group);
}

/// Who only looks at a group or changes its budget need not be one of its machines.
Result<void> check(const fleet::Machine& machine) {
  if (auto valid = fleet::check_machine_id(machine.id); !valid) return valid;
  if (machine.boot.empty()) return fail(Errc::invalid_argument, "cannot determine the boot id; set it in the options");
  return {};
}

RebootSlot slot_of(const fleet::RebootHolding& holding, const fleet::Machine& self) {
  RebootSlot slot;
  slot.machine = holding.record.machine;
  slot.boot = holding.record.boot;
  slot.host = holding.record.host;
  slot.reason = holding.record.reason;
  slot.since = people_time(holding.record.at_millis);
  if (holding.record.deadline_millis != 0) slot.deadline = people_time(holding.record.deadline_millis);
  slot.guard = holding.guard;
  slot.is_overdue = slot.deadline && *slot.deadline < std::chrono::system_clock::now();
  slot.has_rebooted = slot.machine == self.id && slot.boot != self.boot;
  return slot;
}

RebootStatus status_of(const fleet::RebootView& view, const fleet::Machine& self) {
  RebootStatus status;
  status.slots = view.budget.slots;
  status.paused = view.budget.paused;
  status.over_committed = view.over_committed;
  for (const auto& holding : view.holders) status.holders.push_back(slot_of(holding, self));
  status.waiters = holders_of(view.waiters);
  return status;
}

}  // namespace

struct RebootLock::State {
  State(Client& client, const std::string& group, const RebootLockOptions& options)
      : base(client.loop()->recipe_loop()),
        machine(machine_of(options)),
        valid(check(group, options)),
        may_hold(valid ? check(machine) : valid),
        lock(base.hub, {options.ttl, machine.host}, group, machine, options.slots) {}

  void change(const fleet::RebootLock::Change& change, std::function<void(Result<void>)> done, const Wait& wait) const {
    if (!valid) return done(valid);
    run_to_end(
        base.loop, wait, [lock_now = lock, change](core::Call call) { return lock_now.change(change, std::move(call)); },
        std::move(done));
  }

  Base base;
  fleet::Machine machine;
  Result<void> valid;
  Result<void> may_hold;
  fleet::RebootLock lock;
};

RebootLock::RebootLock(Client& client, std::string group, RebootLockOptions options)
    : state_(std::make_unique<State>(client, group, options)) {}
RebootLock::RebootLock(RebootLock&&) noexcept = default;
RebootLock& RebootLock::operator=(RebootLock&&) noexcept = default;
RebootLock::~RebootLock() = default;

void RebootLock::acquire(std::function<void(Result<RebootSlot>)> done, std::string reason,
                         std::optional<std::chrono::system_clock::time_point> deadline, Wait wait) {
  if (!state_->may_hold) return done(fail(state_->may_hold.error()));
  const std::int64_t millis =
      deadline ? std::chrono::duration_cast<std::chrono::milliseconds>(deadline->time_since_epoch()).count() : 0;
  run_and_convert<fleet::RebootHolding>(
      state_->base.loop, wait, std::bind_front(&fleet::RebootLock::acquire, state_->lock, std::move(reason), millis),
      std::move(done), [machine = state_->machine](const fleet::RebootHolding& holding) { return slot_of(holding, machine); });
}
Result<RebootSlot> RebootLock::acquire(std::string reason, std::optional<std::chrono::system_clock::time_point> deadline,
                                       Wait wait) {
  return blocking<RebootSlot>(*state_->base.loop, [&](auto done) { acquire(std::move(done), std::move(reason), deadline, wait); });
}

void RebootLock::mine(std::function<void(Result<std::optional<RebootSlot>>)> done, Wait wait) {
  if (!state_->may_hold) return done(fail(state_->may_hold.error()));
  run_and_convert<std::optional<fleet::RebootHolding>>(
      state_->base.loop, wait, [lock = state_->lock](core::Call call) { return lock.mine(std::move(call)); }, std::move(done),
      [machine = state_->machine](const std::optional<fleet::RebootHolding>& found) {
        return found ? std::optional(slot_of(*found, machine)) : std::nullopt;
      });
}
Result<std::optional<RebootSlot>> RebootLock::mine(Wait wait) {
  return blocking<std::optional<RebootSlot>>(*state_->base.loop, [&](auto done) { mine(std::move(done), wait); });
}

void RebootLock::release(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_->may_hold) return done(state_->may_hold);
  run_to_end(state_->base.loop, wait, std::bind_front(&fleet::RebootLock::release, state_->lock), std::move(done));
}
Result<void> RebootLock::release(Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { release(std::move(done), wait); });
}

void RebootLock::evict(std::function<void(Result<void>)> done, std::string machine, Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(state_->base.loop, wait, std::bind_front(&fleet::RebootLock::evict, state_->lock, std::move(machine)), std::move(done));
}
Result<void> RebootLock::evict(std::string machine, Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { evict(std::move(done), std::move(machine), wait); });
}

void RebootLock::pause(std::function<void(Result<void>)> done, Wait wait) { state_->change({{}, true}, std::move(done), wait); }
Result<void> RebootLock::pause(Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { pause(std::move(done), wait); });
}
void RebootLock::resume(std::function<void(Result<void>)> done, Wait wait) { state_->change({{}, false}, std::move(done), wait); }
Result<void> RebootLock::resume(Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { resume(std::move(done), wait); });
}
void RebootLock::resize(std::function<void(Result<void>)> done, std::uint64_t slots, Wait wait) {
  if (auto valid = fleet::check_reboot_slots(slots); !valid) return done(valid);
  state_->change({slots, {}}, std::move(done), wait);
}
Result<void> RebootLock::resize(std::uint64_t slots, Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { resize(std::move(done), slots, wait); });
}

void RebootLock::status(std::function<void(Result<RebootStatus>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_and_convert<fleet::RebootView>(
      state_->base.loop, wait, [lock = state_->lock](core::Call call) { return lock.view(std::move(call)); }, std::move(done),
      [machine = state_->machine](const fleet::RebootView& view) { return status_of(view, machine); });
}
Result<RebootStatus> RebootLock::status(Wait wait) {
  return blocking<RebootStatus>(*state_->base.loop, [&](auto done) { status(std::move(done), wait); });
}

}  // namespace conclave::recipes
