#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/bytes.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/base/time.hpp"
#include "conclave/client/request.hpp"
#include "conclave/client/store.hpp"
#include "conclave/client/types.hpp"
#include "conclave/protocol/frame.hpp"

/// The client as a pure state machine: which member to talk to, what to send again, what to tell the program. The same code runs in the
/// program's client over Asio and in the simulation.
namespace conclave::client {

struct SessionOptions {
  std::vector<std::string> endpoints;          ///< HOST:PORT, at least one
  bool follow_leader = true;                   ///< learn the members' addresses and prefer the leader
  bool fail_fast = false;                      ///< a failed connection fails all requests that wait
  bool follow_restore = false;                 ///< go on with a cluster that has replaced the one it knew
  bool use_session = true;                     ///< exactly-once writes; without it a write whose answer is lost is unknown
  std::chrono::milliseconds session_ttl = std::chrono::seconds(15);
  std::string owner;                           ///< shown beside the session's lease
  Duration connect_timeout = seconds(2);
  Duration backoff_min = milliseconds(20);
  Duration backoff_max = seconds(1);
  Duration ping_interval = seconds(1);         ///< when nothing else is received
  Duration silence_max = seconds(3);           ///< nothing received for so long: the link is dead
  std::size_t requests_in_flight_max = 1024;
  std::size_t requests_queued_max = 65'536;    ///< beyond: overloaded
  std::uint32_t drift_ppm = 1000;              ///< how much the clocks may drift apart: part of every local deadline
  ClusterId cluster;                           ///< expected; zero: the first one met
  std::string user;                            ///< whose requests these are; empty: nobody's, or the certificate's name
  /// Asked for each login with a password, so that it may have changed. Empty: a certificate proves who asks.
  std::function<Result<std::string>()> password;
  std::string zone{};  ///< with follow_leader: prefer the members of this zone to the leader; empty: none
  /// A client that keeps no lease and has sent no write for so long closes its session. Its next write opens another.
  Duration session_idle_max = std::chrono::minutes(2);
  std::function<bool()> may_end_session = [] { return true; };  ///< asked just before that
  /// Asked after each failed connection attempt. A list that leads to the same cluster replaces `endpoints`.
  std::function<std::vector<std::string>()> current_endpoints{};
};

using LinkId = StrongId<struct LinkIdTag>;  ///< one connection attempt; never reused

/// What the glue has to do. There are few links at a time: one that serves, one that only answers, and some being made.
struct Connect {
  LinkId link;
  std::string endpoint;
};
struct Send {
  LinkId link;
  Bytes frame;
};
struct Disconnect {
  LinkId link;
};
struct Completed {
  OperationId operation;
  Result<Reply> outcome;
};
/// One notice to all these watches, in this order; never none. What a frame tells many watches is decoded and kept once.
struct WatchTold {
  std::vector<LocalWatchId> watches;
  WatchNotice notice;
};
struct LeaseTold {
  LeaseId lease;
  LeaseHealth health = LeaseHealth::alive;
};
/// Told once when nothing could be asked for a second, and once when it can again. What waits goes on waiting meanwhile.
struct OutageTold {
  bool over = false;
  Instant since;    ///< when the last member of use was lost, or the client began
  std::string why;  ///< the newest failure; empty when it is over
  /// Set for a failure that waiting does not end, which is reported once more: wrong_cluster, or unauthenticated for a login.
  std::optional<Errc> lasting{};
};
using Action = std::variant<Connect, Send, Disconnect, Completed, WatchTold, LeaseTold, OutageTold>;

/// Passive: inputs are calls, what follows is taken with take_actions(). Any number of inputs may come before it: it makes one pass for
/// all of them, and until then next_deadline() is due. Time is passed in and must come from a clock that goes on while the machine
/// sleeps (CLOCK_BOOTTIME). Not thread-safe.
class SessionCore {
 public:
  SessionCore(SessionOptions options, Prng prng, Instant now);
  ~SessionCore();

  // --- The program ----------------------------------------------------------------------------------------------------------------
  /// Completed exactly once. Writes with a session, reads and questions are sent again after a lost link until `deadline`; then the error
  /// is definite (not_sent) if no try may have taken effect, else timeout. What is under way over a link that lives is not sent
  /// again. If the servers refuse a session for good (no_space, permission_denied), the writes that wait for it fail with that.
  /// With a user, `unauthenticated` comes only if a login is refused; what waits then fails, and the next request tries again.
  OperationId submit(Request&& request, Instant deadline, Instant now);
  /// Cancelled if it was not sent yet or is a read; else it stays and its outcome is unknown. Completed comes either way.
  void cancel(OperationId operation);
  LocalWatchId watch(WatchOptions options, Instant now);
  LocalWatchId watch_turn(TurnOptions options, Instant now);
  /// submit() of a write that makes a key, and watch_turn() of that key, which travels with it if the member knows how, so that no
  /// round trip is between them. `turn.own_key` empty: the key that a sequence put completes. If the write fails, or no key is
  /// known that it made, the watch ends after it with `cancelled`.
  QueuedUp queue_up(Write&& place, Instant deadline, TurnOptions turn, Instant now);
  /// No notice comes after it. An unknown watch is ignored.
  void unwatch(LocalWatchId watch);
  /// The member stops sending events for it, though those that are under way still come. Turns and unknown watches are ignored.
  void pause_watch(LocalWatchId watch);
  /// It goes on with the first revision that it has not told.
  void resume_watch(LocalWatchId watch);
  /// Renews `lease` every TTL/5 from now on and tells when its health changes. `granted_at`: when the grant was *sent*.
  /// A TTL that is less than the granted one counts instead: the lease is lost here so much before the servers end it.
  void keep_alive(LeaseId lease, std::chrono::milliseconds ttl, Instant granted_at);
  void forget_lease(LeaseId lease);
  /// Fails everything that waits or comes later, except the revocations of leases that are under way.
  void begin_close(Instant now);
  /// After begin_close(): whether one of those has no response yet, while the cluster can be reached.
  [[nodiscard]] bool awaits_revocations() const;
  /// Closes the session and fails everything that waits; the glue closes links after the next take_actions().
  void close(Instant now);

  // --- The network ----------------------------------------------------------------------------------------------------------------
  /// The host of `endpoint` has so many addresses. The glue tries another one with each Connect, so each counts as an endpoint.
  void on_resolved(const std::string& endpoint, std::size_t addresses);
  /// The TCP connection is up, and its TLS handshake begins.
  void on_handshake_started(LinkId link);
  /// The link is up, TLS included; the core sends its hello.
  void on_connected(LinkId link, Instant now);
  void on_frame(LinkId link, const protocol::Frame& frame, Instant now);
  /// It could not be made, broke, or was closed; not called after Disconnect.
  void on_closed(LinkId link, const Error& why, Instant now);
  void on_time(Instant now);

  // --- Outputs --------------------------------------------------------------------------------------------------------------------
  [[nodiscard]] std::vector<Action> take_actions();
  [[nodiscard]] std::optional<Instant> next_deadline() const;
  /// Leases kept alive whose lease_deadline() may have grown since the last call.
  [[nodiscard]] std::vector<LeaseId> take_extended_leases();

  // --- Observers ------------------------------------------------------------------------------------------------------------------
  [[nodiscard]] LeaseId session() const;                  ///< zero: none open
  [[nodiscard]] std::optional<LeaseHealth> lease_health(LeaseId lease, Instant now) const;
  /// The local deadline of a lease that is kept alive: it is lost from then on unless a renewal is acknowledged before.
  [[nodiscard]] std::optional<Instant> lease_deadline(LeaseId lease) const;
  [[nodiscard]] bool connected() const;
  [[nodiscard]] ClientStats stats() const;
  [[nodiscard]] ClusterId cluster() const;
  [[nodiscard]] const std::string& last_link_error() const;  ///< why no member is of use, for messages; else empty

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::client
