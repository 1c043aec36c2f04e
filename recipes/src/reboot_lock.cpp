#include "conclave/recipes/reboot_lock.hpp"

#include <algorithm>
#include <cstdlib>

#include "conclave/locksmith_core/zone_file.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/reboot_lock.hpp"
#include "hold_access.hpp"
#include "work_item.hpp"

namespace conclave::recipes {
namespace {

std::string first_line_of(const char* path) {
  const std::string text = posix::read_file(path).bytes;
  return text.substr(0, text.find('\n'));
}

core::Machine machine_of(const RebootLockOptions& options) {
  const std::string owner = default_owner();
  return {options.machine.empty() ? first_line_of("/etc/machine-id") : options.machine,
          options.boot.empty() ? first_line_of("/proc/sys/kernel/random/boot_id") : options.boot,
          options.host.empty() ? owner.substr(0, owner.rfind(':')) : options.host};
}

Result<void> check(const std::string& group, const RebootLockOptions& options) {
  if (auto valid = core::check_reboot_slots(options.slots); !valid) return valid;
  return core::check_name(group);
}

/// Who only looks at a group or changes its budget need not be one of its machines.
Result<void> check(const core::Machine& machine) {
  if (auto valid = core::check_machine_id(machine.id); !valid) return valid;
  if (machine.boot.empty()) return fail(Errc::invalid_argument, "cannot determine the boot id; set it in the options");
  return {};
}

RebootSlot slot_of(const core::RebootHolding& holding, const core::Machine& self) {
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

RebootStatus status_of(const core::RebootView& view, const core::Machine& self) {
  RebootStatus status;
  status.slots = view.budget.slots;
  status.paused = view.budget.paused;
  status.over_committed = view.over_committed;
  for (const auto& holding : view.holders) status.holders.push_back(slot_of(holding, self));
  status.waiters = holders_of(view.waiters);
  return status;
}

/// Names this kind of client in a group's history.
constexpr const char* history_author = "RebootLock";

Result<locksmith::OffsetAt> read_zone(const std::string& name) {
  if (name == "UTC") return locksmith::fixed_offset(0);  // needs no database
  const char* const directory = std::getenv("TZDIR");
  const std::string path = std::string(directory != nullptr && *directory != '\0' ? directory : "/usr/share/zoneinfo") + "/" + name;
  // The name comes from the store, and must not lead out of the database.
  const std::string bytes = name.find("..") == std::string::npos ? posix::read_file(path).bytes : std::string();
  if (auto zone = locksmith::parse_zone_file(bytes)) return std::move(*zone);
  return fail(Errc::invalid_argument, "cannot read the time zone '" + name + "' of the group's reboot windows from " + path +
                                          "; install tzdata, or correct the group's zone");
}

core::Task<Result<core::RebootHolding>> take_by_policy(core::RebootLock lock, locksmith::fleet::Group group, locksmith::Claim claim,
                                                       core::Call call) {
  // a new group gets the number of slots in the options
  const Result<bool> created = co_await lock.change({}, call);
  if (!created) co_return fail(created.error());
  const Result<locksmith::SlotView> slot = co_await group.take_in_window(std::move(claim), read_zone, call);
  if (!slot) co_return fail(slot.error());
  const locksmith::Claim& held = slot->claim;
  const core::RebootHolding holding{{LeaseId{}, slot->key, slot->token},
                                    {held.machine, held.boot, held.host, held.reason, held.at, held.deadline}};
  co_return holding;
}

}  // namespace

struct RebootLock::State {
  State(Client& client, const std::string& group, const RebootLockOptions& options)
      : base(client.loop()->recipe_loop()),
        machine(machine_of(options)),
        valid(check(group, options)),
        may_hold(valid ? check(machine) : valid),
        lock(base.hub, {options.ttl, machine.host}, core::key_of(core::kind::reboot, group), machine, options.slots) {
    if (options.obey_policy) managed.emplace(base.hub, core::KeeperOptions{options.ttl, machine.host}, group);
  }

  [[nodiscard]] Make<core::RebootHolding> acquiring(const std::string& reason, std::int64_t deadline) const {
    if (!managed) return std::bind_front(&core::RebootLock::acquire, lock, reason, deadline);
    const locksmith::Claim claim{.machine = machine.id, .boot = machine.boot, .host = machine.host, .reason = reason,
                                 .by = history_author, .deadline = deadline};
    return [hub = base.hub, attempt = std::bind_front(take_by_policy, lock, *managed, claim)](core::Call call) {
      return core::outlast_outages<core::RebootHolding>(hub->store(), std::move(call), attempt);
    };
  }
  [[nodiscard]] Make<bool> releasing(const std::string& id, locksmith::Deed deed) const {
    if (managed)
      return std::bind_front(&locksmith::fleet::Group::release, *managed,
                             locksmith::fleet::ReleaseRequest{id, machine.boot, deed, history_author, {}, {}});
    if (deed == locksmith::Deed::evicted) return std::bind_front(&core::RebootLock::evict, lock, id);
    return std::bind_front(&core::RebootLock::release, lock);
  }

  void change(const core::RebootLock::Change& change, std::function<void(Result<void>)> done, const Wait& wait) const {
    if (!valid) return done(valid);
    run_to_end(
        base.loop, wait, [lock_now = lock, change](core::Call call) { return lock_now.change(change, std::move(call)); },
        std::move(done));
  }

  Base base;
  core::Machine machine;
  Result<void> valid;
  Result<void> may_hold;
  core::RebootLock lock;
  std::optional<locksmith::fleet::Group> managed;  ///< with obey_policy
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
  run_and_convert<core::RebootHolding>(
      state_->base.loop, wait, state_->acquiring(reason, millis),
      std::move(done), [machine = state_->machine](const core::RebootHolding& holding) { return slot_of(holding, machine); });
}
Result<RebootSlot> RebootLock::acquire(std::string reason, std::optional<std::chrono::system_clock::time_point> deadline,
                                       Wait wait) {
  return blocking<RebootSlot>(*state_->base.loop, [&](auto done) { acquire(std::move(done), std::move(reason), deadline, wait); });
}

void RebootLock::mine(std::function<void(Result<std::optional<RebootSlot>>)> done, Wait wait) {
  if (!state_->may_hold) return done(fail(state_->may_hold.error()));
  run_and_convert<std::optional<core::RebootHolding>>(
      state_->base.loop, wait, [lock = state_->lock](core::Call call) { return lock.mine(std::move(call)); }, std::move(done),
      [machine = state_->machine](const std::optional<core::RebootHolding>& found) {
        return found ? std::optional(slot_of(*found, machine)) : std::nullopt;
      });
}
Result<std::optional<RebootSlot>> RebootLock::mine(Wait wait) {
  return blocking<std::optional<RebootSlot>>(*state_->base.loop, [&](auto done) { mine(std::move(done), wait); });
}

void RebootLock::release(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_->may_hold) return done(state_->may_hold);
  run_to_end(state_->base.loop, wait, state_->releasing(state_->machine.id, locksmith::Deed::released), std::move(done));
}
Result<void> RebootLock::release(Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { release(std::move(done), wait); });
}

void RebootLock::evict(std::function<void(Result<void>)> done, std::string machine, Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(state_->base.loop, wait, state_->releasing(machine, locksmith::Deed::evicted), std::move(done));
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
  if (auto valid = core::check_reboot_slots(slots); !valid) return done(valid);
  state_->change({slots, {}}, std::move(done), wait);
}
Result<void> RebootLock::resize(std::uint64_t slots, Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { resize(std::move(done), slots, wait); });
}

void RebootLock::status(std::function<void(Result<RebootStatus>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_and_convert<core::RebootView>(
      state_->base.loop, wait, [lock = state_->lock](core::Call call) { return lock.view(std::move(call)); }, std::move(done),
      [machine = state_->machine](const core::RebootView& view) { return status_of(view, machine); });
}
Result<RebootStatus> RebootLock::status(Wait wait) {
  return blocking<RebootStatus>(*state_->base.loop, [&](auto done) { status(std::move(done), wait); });
}

}  // namespace conclave::recipes
