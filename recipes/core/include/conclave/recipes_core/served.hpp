#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/recipes_core/served_request.hpp"
#include "conclave/recipes_core/work_queue.hpp"

/// The recipes as requests of remote callers. Each function is one attempt. Attempts of one request may run at the same time, and
/// may stop anywhere: they share one place, and none takes back what another may have reported.
namespace conclave::recipes::core::served {

struct Wait;

struct Attempt {
  Store* store = nullptr;
  std::shared_ptr<Receipts> receipts;
  Call call{};  ///< its deadline and `no_wait` limit only the wait for others
  LeaseId lease{};
  std::string request_id{};
  std::string owner{};
  std::vector<Guard> guards{};  ///< the caller gets a hold only at a revision at which these hold
  /// Called when an attempt with a timeout stops without an outcome, so that its place may be left; see AbandonedWaits.
  std::function<void(const Attempt&, const Wait&)> on_abandoned{};

  [[nodiscard]] Call without_deadline() const { return {Instant::max(), call.stop}; }
  [[nodiscard]] KeeperOptions keeper() const { return {.owner = owner}; }
  /// The hub for a request that waits under `directory`. Fails if the lease or the request id is missing or invalid.
  [[nodiscard]] Result<HubPtr> hub_for(const std::string& directory, milliseconds hold_for = {}) const;
  /// The attempt stops with `error`. Calls `on_abandoned` if that applies.
  void note_failure(const Error& error, const Wait& wait) const;
};
[[nodiscard]] Result<void> check_request_id(std::string_view id);
/// Whether a wait that failed so is over, so that its place must go. After other errors the caller may repeat the request.
[[nodiscard]] inline bool ends_wait(Errc code) {
  return code == deadline_passed || code == unanswered || code == lease_lost || code == request_ended || code == Errc::fenced;
}
/// The error of a request whose wait has ended with `why`.
[[nodiscard]] Unexpected not_acquired(const Error& why);
/// Whether the same request with the same login would fail so again.
[[nodiscard]] bool is_final(Errc code);

struct HoldRequest {
  std::string_view kind;  ///< lock, rw_lock, semaphore or election
  std::string name;
  std::string note{};
  bool shared = false;       ///< of a read-write lock
  std::uint64_t slots = 0;   ///< of a semaphore
  std::uint64_t weight = 1;  ///< likewise
  std::string value{};       ///< of a candidate
};
/// A program that takes a lock in a loop may still send the guard of its previous turn. That guard cannot be meant as a condition,
/// because the lock is granted only after that hold has ended. With several holders, as in a semaphore, it can be meant so.
[[nodiscard]] bool is_earlier_hold(std::string_view kind, const std::string& name, const std::string& guard_key);
Task<Result<Guard>> acquire(Attempt attempt, HoldRequest request);
/// Errors: fenced if it was lost before.
Task<Result<bool>> release(Attempt attempt, std::string directory, Guard guard);
/// Ends the request that waits or holds under `directory`, also if it has not arrived yet. Returns whether it had a place.
/// Errors: no_space if it had no place and there is no room for its receipt, so that it could still arrive.
Task<Result<bool>> cancel(Attempt attempt, std::string directory);

/// Where a request waits.
struct Wait {
  std::string place;
  std::optional<HoldRequest> hold{};  ///< set if the place itself becomes the hold, unlike that of a take or a reboot
};
/// Ends the request of `place` if `condition` is true, unless the place holds. False: something has changed, so read again.
Task<Result<bool>> end_wait(Attempt attempt, Wait wait, KeyValue place, Compare condition);

struct Item {
  ItemRecord record;
  std::string body;
  Guard guard;
};
Task<Result<std::vector<Pushed>>> push(Attempt attempt, QueueKeys keys, std::vector<PushRequest> items);
/// Up to `count` items, as many as one write can claim; none at the deadline.
Task<Result<std::vector<Item>>> take(Attempt attempt, QueueKeys keys, std::size_t count, milliseconds hold_for);

struct Settlement {
  enum class Kind : std::uint8_t { acknowledge, reject, release, extend };
  Kind kind = Kind::acknowledge;
  std::vector<Op> with{};  ///< in the write that acknowledges
  milliseconds delay{0};   ///< of a rejection
  std::string reason{};
  std::uint64_t digest = 0;  ///< of the request for `with`: tells a repeat from an acknowledgement with other writes
};
/// The result is that of the last claim. Errors: condition_failed; fenced, which names the items that were not held any more. The
/// others are settled then.
Task<Result<Applied>> settle(Attempt attempt, QueueKeys keys, std::vector<Guard> claims, Settlement how);

}  // namespace conclave::recipes::core::served
