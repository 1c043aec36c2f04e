#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "conclave/locksmith_fleet/agent.hpp"
#include "engine/engine_world.hpp"
#include "recipes/sim_store.hpp"

namespace conclave::sim {

/// What of a machine outlives its daemon: its boot, its disk, its hooks' work. And what a daemon must never do to it.
struct SimMachine {
  std::string id;
  std::string group;  ///< which it changes only while it is down
  std::uint64_t boot = 1;
  std::string disk;         ///< the journal
  locksmith::Safeguards safeguards;
  bool drained = false;     ///< pre-reboot hooks were run to the end and not undone
  std::uint64_t needs = 0;  ///< the kernel that it needs a reboot for; zero: none
  std::uint64_t kernels = 0;
  locksmith::WallMillis needed_since = 0;  ///< these two by the store's clock, which orders the queue
  locksmith::WallMillis changed_at = 0;
  std::set<std::string> rebooted_for;  ///< reasons
  bool well = true;
  bool going_down = false;  ///< a reboot was accepted and comes
  bool is_recovering = false;  ///< from a reboot; a second reboot that is called off does not end that
  bool down = false;
  bool honest = false;  ///< nothing fails any more
  std::uint64_t reboots = 0;
  std::vector<locksmith::Window> windows;
  std::set<Revision> releasing;  ///< slots that the daemon was allowed to give back after a reboot
  std::set<Revision> returning;  ///< and without one
  Instant evicted_at{};
  bool gate_closed = false;
  Instant gate_closed_at{};
  Instant drained_at{};
  bool shutdown_is_hidden = false;  ///< the system does not report that the machine is going down

  MemberId member{};  ///< of the cluster, that runs on this machine; zero: none
  std::optional<Instant> member_down_since;
  bool member_is_awaited = false;  ///< it has not started since the machine went down
  void need_new_kernel(Instant now) {
    changed_at = now.time_since_epoch() / milliseconds(1);
    if (needs == 0) needed_since = changed_at;
    needs = ++kernels;
  }
  [[nodiscard]] std::string boot_id() const { return "boot-" + std::to_string(boot); }
};

/// What the machines of one world have in common.
struct LocksmithWorld {
  /// Machines run the cluster's members, and no slot is ever taken away. They have no windows.
  bool runs_members = false;
  std::map<std::string, SimMachine*> machines{};
  std::uint64_t member_reboots = 0;
  std::uint64_t failed_starts = 0;    ///< of members, after a reboot
  std::uint64_t held_for_cluster = 0;  ///< times that a daemon reported that the cluster cannot spare its member
  std::uint64_t held_for_member = 0;   ///< times that a daemon reported that its member is not back
};

/// A machine as its daemon sees it, for one life of the daemon. A simulated second is a minute of the machine's own clock.
class SimHost final : public locksmith::fleet::Host {
 public:
  struct Hooks {
    std::function<void()> go_down;   ///< after the reboot was accepted
    std::function<void()> crash;     ///< the daemon dies
    std::function<bool()> has_slot;  ///< in the store
  };
  SimHost(EngineWorld& shared, SimStore& store, LocksmithWorld& fleet, SimMachine& machine, Prng prng, Duration health_hold,
          Hooks hooks)
      : shared_(shared),
        store_(store),
        fleet_(fleet),
        machine_(machine),
        prng_(prng),
        health_hold_(health_hold),
        hooks_(std::move(hooks)) {}

  [[nodiscard]] locksmith::WallMillis wall() const override;
  Result<void> save(const std::string& journal) override;
  Result<void> save_safeguards(const locksmith::Safeguards& safeguards) override;
  void check_need(std::function<void(locksmith::Need)> done) override;
  void check_shutdown(bool or_scheduled, std::function<void(bool goes_down)> done) override;
  void check_machine(locksmith::fleet::Purpose purpose, bool is_draining, std::function<void(locksmith::MachineChecks)> done) override;
  void check_members(std::vector<std::string> claimed, std::function<void(locksmith::MemberChecks)> done) override;
  void notify(const locksmith::todo::Notify&) override {}
  void run_hooks(locksmith::fleet::HookCall call, std::function<void(locksmith::fleet::Done)> done) override;
  // These machines have no services and no actions, and their drains are short. The world `rollout` covers all three.
  void stop_drain() override {}
  [[nodiscard]] std::string drain_progress() const override { return {}; }
  void check_services(locksmith::fleet::ServiceCheck, locksmith::fleet::Purpose,
                      std::function<void(locksmith::fleet::Done)> done) override {
    later(milliseconds(50), [done = std::move(done)] { done({}); });
  }
  void check_action(locksmith::Action, std::function<void(locksmith::fleet::Done)>) override { refuse_action(); }
  void run_action(locksmith::Action, std::function<void(locksmith::fleet::Done)>) override { refuse_action(); }
  void warn_users(std::function<void(bool)> done) override;
  void reboot(std::function<void(locksmith::fleet::NoReboot)> failed) override;
  void check_health(locksmith::fleet::HealthScope scope, std::function<void(locksmith::Checks)> done) override;
  [[nodiscard]] Result<locksmith::OffsetAt> zone(const std::string& name) override;
  void show(const locksmith::fleet::Shown& shown) override;
  void give_up(const Error&) override { hooks_.crash(); }

 private:
  /// A little later, unless the daemon is dead by then.
  void later(Duration most, std::function<void()> work);
  void refuse_action() const { throw Violation("machine " + machine_.id + " has an action that nobody has started"); }
  void check_saved(const locksmith::Journal& journal) const;
  void check_cluster_can_spare_member() const;
  [[nodiscard]] std::string problem_of(MemberId member) const;

  EngineWorld& shared_;
  SimStore& store_;
  LocksmithWorld& fleet_;
  SimMachine& machine_;
  Prng prng_;
  Duration health_hold_;
  Hooks hooks_;
  std::optional<Instant> well_since_;
};

}  // namespace conclave::sim
