#include "reboot_take.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include "conclave/command_line/text.hpp"
#include "conclave/locksmith/groups.hpp"
#include "conclave/locksmith/member_checks.hpp"
#include "conclave/program/connection.hpp"
#include "conclave/program/process.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

constexpr std::chrono::milliseconds clearance_recheck_interval = std::chrono::seconds(2);

std::string given_or_read(std::string given, const std::string& path) {
  if (std::ifstream file(path); given.empty()) std::getline(file, given);
  return given;
}

locksmith::Claim reboot_claim_of(const RebootRequest& request) {
  const locksmith::MachineFiles files;
  locksmith::Claim claim;
  claim.machine = given_or_read(request.options.machine, files.machine_id);
  claim.boot = given_or_read(request.options.boot, files.boot_id);
  claim.host = request.options.host.empty() ? program::host_name("") : request.options.host;
  claim.reason = request.reason;
  claim.by = "conclavectl";
  if (request.deadline) claim.deadline = millis_of(std::chrono::system_clock::now() + *request.deadline);
  return claim;
}

recipes::RebootSlot reboot_slot_of(const locksmith::SlotView& view, const std::string& boot) {
  const auto time_of = [](std::int64_t millis) { return std::chrono::system_clock::time_point(std::chrono::milliseconds(millis)); };
  recipes::RebootSlot slot;
  slot.machine = view.claim.machine;
  slot.boot = view.claim.boot;
  slot.host = view.claim.host;
  slot.reason = view.claim.reason;
  slot.since = time_of(view.claim.at);
  if (view.claim.deadline != 0) slot.deadline = time_of(view.claim.deadline);
  slot.guard.key = view.key;
  slot.guard.create_revision = view.token;
  slot.is_overdue = locksmith::is_overdue(view, millis_of(std::chrono::system_clock::now()));
  slot.has_rebooted = slot.boot != boot;
  return slot;
}

/// Does nothing if the group has a policy.
Result<void> create_reboot_group(Session& session, const RebootRequest& request) {
  locksmith::Policy policy;
  if (request.options.slots == policy.slots.number) return {};  // taking a slot creates this policy
  policy.slots.number = request.options.slots;
  PutOp put;
  put.key = "/conclave/reboot/" + request.group;
  put.value = locksmith::to_json(policy);
  Txn txn;
  txn.when(Compare::missing(put.key)).then(put);
  if (const auto done = session.client().txn(std::move(txn), session.call()); !done) return fail(done.error());
  return {};
}

/// The attempts of one `reboot take`.
class RebootTaker {
 public:
  RebootTaker(Session& session, const RebootRequest& request, EventsPtr events)
      : session_(session),
        events_(std::move(events)),
        claim_(reboot_claim_of(request)),
        group_(session.client(), request.group, {claim_.host, request.options.ttl}),
        wait_(request.wait) {}

  /// Ends with a slot, or without one at the timeout or after a signal.
  Result<locksmith::Attempt> take(bool holds_slot) {
    while (true) {
      auto attempt = holds_slot ? lock() : lock_if_cleared();
      holds_slot = false;
      const auto left = time_left().value_or(clearance_recheck_interval);
      if (!attempt || attempt->slot || signal_ != 0 || left.count() == 0) return attempt;
      if (const int signal = events_->wait(std::min(left, clearance_recheck_interval)); asks_to_end(signal)) {
        signal_ = signal;
        return attempt;
      }
    }
  }
  [[nodiscard]] int signal() const { return signal_; }
  [[nodiscard]] const std::string& boot() const { return claim_.boot; }

 private:
  [[nodiscard]] std::optional<std::chrono::milliseconds> time_left() const {
    if (!wait_) return std::nullopt;
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began_);
    return std::max(*wait_ - waited, std::chrono::milliseconds(0));
  }

  /// An outage of the cluster is an obstacle like any other, so that a long wait outlasts it.
  Result<locksmith::Clearance> clearance(std::optional<locksmith::SlotView> slot) {
    const locksmith::ClearanceQuery query{
        group_.name(), claim_.machine, locksmith::on_this_machine(session_.endpoints()), {}, std::move(slot)};
    auto found = locksmith::check_clearance(session_.client(), session_.options(), query);
    if (found || (found.error().code != recipes::timed_out && found.error().code != recipes::unanswered)) return found;
    return locksmith::Clearance{locksmith::Obstacle{locksmith::Cause::connection, found.error().message()}, {}, {}};
  }

  Result<locksmith::Attempt> lock() {
    // A shorter timeout could end before the cluster responds. Zero asks once, without waiting in the queue.
    auto timeout = time_left();
    if (timeout && *timeout < std::chrono::seconds(1)) timeout = std::chrono::milliseconds(0);
    auto got = await_result<locksmith::Attempt>(
        events_, [&](auto done, recipes::Wait wait) { group_.lock(std::move(done), claim_, wait); }, timeout);
    signal_ = got.signal;
    if (!got.result && got.result.error().code == Errc::session_expired)  // its place in the queue expired, so it queues again
      return locksmith::Attempt{std::nullopt, false, got.result.error().context};
    return std::move(got.result);
  }

  Result<locksmith::Attempt> lock_if_cleared() {
    const auto before = clearance(std::nullopt);
    if (!before) return fail(before.error());
    if (before->obstacle && !locksmith::is_enforced_by_queue(before->obstacle->cause))
      return locksmith::Attempt{std::nullopt, false, before->obstacle->detail};
    claim_.members = before->members;
    auto attempt = lock();
    if (!attempt || !attempt->slot || attempt->had_it) return attempt;
    // The wait in the queue may have been long, and the queue watches neither windows nor members.
    const auto after = clearance(attempt->slot);
    if (after && !after->obstacle) {
      if (!after->warning.empty()) program::print_error("conclavectl", "warning: " + after->warning);
      return attempt;
    }
    if (const auto released = group_.unlock(claim_.machine, claim_.by); !released)
      return fail(Errc::unknown_outcome, "the machine may not reboot now, and its slot was not released; use 'reboot evict': " +
                                             released.error().message());
    if (!after) return fail(after.error());
    return locksmith::Attempt{std::nullopt, false, after->obstacle->detail};
  }

  Session& session_;
  EventsPtr events_;
  locksmith::Claim claim_;
  locksmith::Group group_;
  std::optional<std::chrono::milliseconds> wait_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  int signal_ = 0;
};

}  // namespace

std::variant<recipes::RebootSlot, int> take_reboot_slot(Session& session, const RebootRequest& request) {
  const auto events = begin_waiting(session);
  // Waiting has no end of its own, so report at once if no member responds. This checks the flags too.
  recipes::RebootLock lock(session.client(), request.group, request.options);
  const auto held = lock.mine({session.timeout_of_first(request.wait), {}});
  if (!held) return report(held.error());
  if (const auto created = create_reboot_group(session, request); !created) return report(created.error());
  RebootTaker taker(session, request, events);
  const auto attempt = taker.take(held->has_value());
  const std::string what = "a reboot slot in group '" + request.group + "'";
  if (!attempt) return not_taken(attempt.error(), taker.signal(), what);
  if (!attempt->slot)
    return not_taken({recipes::timed_out, {}}, taker.signal(), what + " (" + terminal::clean(attempt->why_not) + ")");
  return reboot_slot_of(*attempt->slot, taker.boot());
}

}  // namespace conclave::ctl
