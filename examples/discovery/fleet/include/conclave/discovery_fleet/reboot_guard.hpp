#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/discovery_fleet/roster.hpp"

namespace conclave::discovery {

/// What the agent knows about its machine.
struct LocalMachine {
  std::vector<LocalInstance> instances{};
  bool has_invalid_files = false;  ///< `instances` may then be incomplete, so nothing leaves the roster
  /// True from before claim() until the drain is refused or undone. It must survive restarts of the agent and the reboot.
  bool wants_claim = false;
  /// Lost in a reboot. They stay on the roster, or machines of other reboot groups would take their services to have shrunk.
  std::set<InstanceName> missing{};
  bool operator==(const LocalMachine&) const = default;
};

/// Keeps the reboots of one machine from taking a service below its minimum (decision 0308). In the background it keeps the
/// machine's roster entries up to date, and removes a claim that is not wanted. Lives on the store's thread.
class RebootGuard {
 public:
  using Ptr = std::shared_ptr<RebootGuard>;
  /// `machine` is the part of the records' `owner` before the last colon. Any thread.
  RebootGuard(Store& store, std::string machine) : store_(store), machine_(std::move(machine)) {}

  /// Call it before check() and claim(), and after each change. The first call starts the background work, which ends when the
  /// store is closed.
  static void update(const Ptr& self, LocalMachine local);
  /// Whether the services can spare the machine, or still can. An error is no consent. For large services the answer may be an
  /// earlier one, but never while a claim is wanted.
  static Task<Result<Refusal>> check(Ptr self, Call call);
  /// Checks, and in the same transaction makes all machines count this one as drained. Only after its consent may the instances be
  /// published as draining. An error is no consent, though the claim may be stored: call it again, or clear `wants_claim`.
  static Task<Result<Refusal>> claim(Ptr self, Call call);
  /// The same for a drain of only `service`; empty means the whole machine. A claim replaces the machine's earlier one, so it must
  /// cover all that is drained: see service_to_drain().
  static Task<Result<Refusal>> check_service(Ptr self, std::string service, Call call);
  static Task<Result<Refusal>> claim_service(Ptr self, std::string service, Call call);

 private:
  struct Finding;
  static Task<Result<Finding>> assess(Ptr self, std::string service, Revision at, Call call);
  static recipes::core::Detached maintain(Ptr self);
  /// Returns the revision at which it read the claim.
  static Task<Result<Revision>> reconcile(Ptr self);
  [[nodiscard]] RosterUpdate roster_update() const;
  /// Fills in `long_absent`. The census is that of a drain of `service`.
  void time_absences(Census& census, const std::string& service);
  void wake();

  Store& store_;
  std::string machine_;
  LocalMachine local_;
  bool has_started_ = false;
  bool is_dirty_ = false;  ///< something changed since reconcile() began
  recipes::core::Listeners<> changed_;
  /// By this agent's own observation, so that no other machine's clock can shrink a service.
  std::map<InstanceName, Instant> absent_since_;
  std::string claimed_service_;  ///< of the latest call of claim_service()
  Refusal last_answer_;
  std::string last_answer_service_;
  Instant reuse_until_ = Instant::min();
};

}  // namespace conclave::discovery
