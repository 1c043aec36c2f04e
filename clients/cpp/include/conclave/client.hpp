#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/client/request.hpp"
#include "conclave/client/types.hpp"
#include "conclave/io_thread.hpp"

/// The client of conclave.
///
///     auto client = conclave::Client::open({.endpoints = {"127.0.0.1:7400", "127.0.0.1:7410"}});
///     if (!client) return client.error();
///     auto put = client->put("greeting", "hello");
///     auto got = client->get("greeting");
///     if (got && got->kv) std::puts(got->kv->value.c_str());
///
/// One object serves a whole program: all functions may be called from any thread at the same time. It connects by itself, finds
/// the leader, goes on through the loss of members, and sends every write so that it takes effect once. No function throws; what
/// can fail returns a Result whose Error answers whether the request is *definitely* not carried out or its outcome is *unknown*
/// (Error::certainty()).
///
/// Each call comes in three forms: blocking (here), with a callback or a future (execute, submit), and awaitable
/// (conclave/client_asio.hpp). Callbacks run on the client's own thread, in order and one at a time. They must not destroy the
/// client. A blocking call in a callback fails at once with invalid_argument, and nothing was done. Callbacks and handlers must not
/// throw: as in any thread, an exception that leaves one calls std::terminate.
///
/// A callback that blocks delays the other callbacks, views that have an on_change, and recipes that the program builds on the
/// client's loop. Renewals go on, as do blocking calls and futures with their timeouts and stop tokens.
/// Watches pause once 16 MiB of their events wait, and resume without a gap. After 2 s the client writes a line to standard
/// error, and ClientOptions::on_news gets a warning when the callback has returned.
///
/// The client's threads block the signals that programs handle, and its descriptors are closed on exec. A program may exit while
/// its client is open; for that the library turns off OpenSSL's cleanup at exit.
///
/// After fork() the child has none of the client's threads. There every call on its parent's clients, and on all that was made with
/// them, fails at once with shutting_down; views are empty, and nothing is held. They may be destroyed, which leaves the parent's session and leases alone, so exit()
/// ends. The child opens a client of its own. A child that is forked in a callback must not return from it.
namespace conclave {

/// How to speak TLS. The files are read again for a new connection when they have changed, so renewed certificates and authorities
/// need no restart; files that cannot be used leave the old ones in force (ClientOptions::on_news tells).
struct TlsOptions {
  std::string ca_file{};    ///< PEM; who signed the servers' certificates. Empty: the system's trust store
  std::string cert_file{};  ///< PEM; the client's own certificate, if the servers ask for one
  std::string key_file{};
  std::string server_name{};  ///< checked against the certificate instead of the endpoint's host
};

/// A change in the state of a client's connection. ConnectionEvent is the usual name.
struct ClientNews {
  enum class Kind : std::uint8_t {
    unreachable,     ///< no endpoint can be reached; calls wait until their time is over
    reachable,       ///< that is over
    files_not_read,  ///< changed files of TlsOptions cannot be used: the old ones stay in force
    /// The endpoints belong to another cluster, after a restore for example. All leases are lost. Calls, waits and watches end with
    /// wrong_cluster, unless ClientOptions::follow_restore is set.
    replaced,
    login_refused,  ///< calls fail, and leases are lost at their deadlines, until a login succeeds again
    warning,        ///< a callback has blocked, a registration was refused, or a recipe goes on but not as its options say
  };
  Kind kind = Kind::unreachable;
  std::string why{};  ///< for people; empty for reachable
};
/// What ClientOptions::on_news receives.
using ConnectionEvent = ClientNews;

/// None if the variable CONCLAVE_CONNECTION is set, and else 127.0.0.1:7400.
[[nodiscard]] std::vector<std::string> default_endpoints();

/// How to reach the cluster.
struct ClientOptions {
  /// HOST:PORT of any members; each address of a host counts. If there are none, the connection file that CONCLAVE_CONNECTION names
  /// gives them, and also the CA and the login that the other options leave empty (conclave/connection_file.hpp).
  /// The port is that of --listen-client, of --listen-http or of etcd's client URL; unix://PATH works too. Names are resolved again
  /// for each connection, on another thread. If a member goes silent while requests wait, the client moves on after 0.75 s.
  std::vector<std::string> endpoints = default_endpoints();
  std::optional<TlsOptions> tls{};
  std::chrono::milliseconds request_timeout{5000};  ///< of calls that name no deadline of their own
  std::chrono::milliseconds connect_timeout{2000};  ///< then a connection attempt counts as failed, although it may still succeed
  std::chrono::milliseconds session_ttl{15000};      ///< how long the server remembers this client's writes after it fell silent
  std::string name{};                                ///< shown beside the session and in the server's log
  bool exactly_once = true;                          ///< false: no session; a write whose answer is lost is unknown
  bool follow_leader = true;                         ///< false: stay with the endpoints given
  std::shared_ptr<IoThread> io{};                    ///< shared with other clients; empty: a thread of its own
  std::function<void(const ClientNews&)> on_news{};  ///< called on the client's thread; may be empty
  std::string user{};                                ///< whose requests these are; empty: nobody's, or the certificate's name
  std::string password{};                            ///< of the user
  std::string password_file{};  ///< holds it instead, in one line; read for each login, so that a new password needs no restart
  /// True: when a connection fails, calls fail with its error instead of waiting for the next attempt. For probing one endpoint.
  bool fail_fast = false;
  /// True: go on with the cluster that has replaced the known one (docs/concepts/timelines.md). Everything held is
  /// lost, writes under way end with an unknown outcome, and watches end with `compacted`. Waits and views go on by themselves.
  /// Revisions and fencing tokens keep growing only if the new cluster was restored or recovered from the old one.
  bool follow_restore = false;
  /// Prefer a member of this zone (conclaved --zone) to the leader. It serves reads and watches, and passes writes on. While no
  /// member of the zone works, any other serves. Empty: no preference. Needs follow_leader, which learns the members' addresses.
  std::string zone{};
  /// The connection file that `endpoints` came from; read_connection_file() sets it. Whenever an endpoint cannot be reached, the client
  /// also tries the endpoints that the file has then. It does not if `endpoints` differ from the file's when the client is opened.
  std::string endpoints_file{};
};

/// How long a call may take, and what it is conditional on.
struct CallOptions {
  std::optional<std::chrono::milliseconds> timeout{};  ///< none: ClientOptions::request_timeout; milliseconds::max(): no limit
  std::vector<Guard> guards{};                         ///< status, and changes of access, members or settings, refuse them
  /// Ends the call at once: with `cancelled`, or with unknown_outcome if it changes something and was already sent.
  std::stop_token stop{};
};

/// What is read, and how recent it is to be.
struct GetOptions {
  Consistency consistency = Consistency::linearizable;
  Revision at{};                    ///< an old revision; zero: now
  Revision at_least{};              ///< for Consistency::at_least_revision
  std::chrono::milliseconds age{};  ///< for Consistency::at_most_old
  bool keys_only = false;
};
/// What goes with a put.
struct PutOptions {
  LeaseId lease{};
  bool want_previous = false;
  bool sequence = false;
};
/// What others see of a lease.
struct LeaseOptions {
  std::string owner{};
  std::string note{};
};

/// The key, if there is one.
struct GetResult {
  std::optional<KeyValue> kv;
};

class Client;
class ClientLoop;

/// Where a watch's notices go. Called on the client's thread, in order, one at a time.
using WatchHandler = std::function<void(const WatchNotice&)>;

/// A running watch. Destroying it cancels it; no notice comes after the destructor returned, except when it is called from within
/// the handler itself. Move-only; must not outlive its client.
class Watch {
 public:
  Watch() noexcept;
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();
  /// Ends it: what the destructor does.
  void cancel();

 private:
  friend class Client;
  struct Handle;
  explicit Watch(std::unique_ptr<Handle> handle);
  std::unique_ptr<Handle> handle_;
};

enum class LeaseState : std::uint8_t {
  alive,
  jeopardy,  ///< no renewal was acknowledged for half a TTL
  lost,      ///< stop what depends on it: the server may give it to another from now on
};
using LeaseHandler = std::function<void(LeaseState)>;

/// A lease that is kept alive. Destroying it revokes it (without waiting). Its state is judged by this machine's clock alone and
/// lies on the safe side of the server's, as long as clocks drift apart by less than 0.1 %. Move-only; must not outlive its client.
class Lease {
 public:
  Lease() noexcept;
  Lease(Lease&&) noexcept;
  Lease& operator=(Lease&&) noexcept;
  ~Lease();

  /// Zero for an empty handle.
  [[nodiscard]] LeaseId id() const;
  /// As the server granted it.
  [[nodiscard]] std::chrono::milliseconds ttl() const;
  /// Judged now.
  [[nodiscard]] LeaseState state() const;
  /// Until when it is certainly alive if nothing more is heard; counted from now, negative once lost.
  [[nodiscard]] std::chrono::milliseconds certain_for() const;
  /// Stops renewing and lets the server run it out.
  void release();
  /// Ends it, and waits for that; the handle is empty afterwards.
  Result<void> revoke(CallOptions call = {});
  /// Calls `done` once, on the client's thread: with success when the lease is lost, and with `cancelled` when `stop` is requested
  /// or the handle lets go of the lease.
  void wait_lost(std::function<void(Result<void>)> done, std::stop_token stop = {});

 private:
  friend class Client;
  struct Handle;
  explicit Lease(std::unique_ptr<Handle> handle);
  std::unique_ptr<Handle> handle_;
};

/// The connection of a program to a cluster. All functions may be called from any thread at the same time.
class Client {
 public:
  using Callback = std::function<void(Result<Reply>)>;

  /// Checks the options and starts connecting; does not wait for it. Errors: invalid_argument, io_error (certificates, the password
  /// file, no free descriptor or thread). A login that is refused is the error of the calls that need it: unauthenticated.
  [[nodiscard]] static Result<Client> open(ClientOptions options = {});
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  /// Closes the session; calls that still wait get shutting_down or an unknown outcome. Waits up to 3 s until the leases of its
  /// recipes are revoked, except in a callback or while the cluster cannot be reached; they may then last until they expire.
  /// It also waits for the queue items that it is giving back: 3 s if no member answers, and 60 s at most.
  ~Client();

  // --- Keys -------------------------------------------------------------------------------------------------------------------
  /// Stores a value. `options.lease`: the key goes when that lease ends.
  Result<Response<PutResult>> put(std::string key, std::string value, PutOptions options = {}, CallOptions call = {});
  /// Reads one key; that there is none is no error.
  Result<Response<GetResult>> get(std::string key, GetOptions options = {}, CallOptions call = {});
  /// Reads keys in order. When `more` is set, go on at `next_key`, at the revision of the header.
  Result<Response<RangeResult>> range(RangeOp op, GetOptions options = {}, CallOptions call = {});
  /// Deletes keys, at one revision; that there are none is no error.
  Result<Response<DeleteResult>> erase(Keys keys, bool want_previous = false, CallOptions call = {});
  /// Conditions and what to do if all hold or if not: at one revision, or nothing of it.
  Result<Response<TxnResult>> txn(Txn txn, CallOptions call = {});

  // --- Leases
  // -------------------------------------------------------------------------------------------------------------------------
  /// Grants a lease and keeps it alive. `handler` may be empty.
  [[nodiscard]] Result<Lease> lease(std::chrono::milliseconds ttl, LeaseOptions options = {}, LeaseHandler handler = {}, CallOptions call = {});
  void lease(std::function<void(Result<Lease>)> done, std::chrono::milliseconds ttl, LeaseOptions options = {},
             LeaseHandler handler = {}, CallOptions call = {});
  /// Grants a lease that nobody renews. `id` zero: the server chooses.
  Result<Response<LeaseGranted>> lease_grant(std::chrono::milliseconds ttl, LeaseOptions options = {}, LeaseId id = {},
                                           CallOptions call = {});
  /// Ends a lease and deletes the keys that hang on it.
  Result<Response<LeaseRevoked>> lease_revoke(LeaseId id, CallOptions call = {});
  /// Renews leases once.
  Result<Response<LeaseRenewed>> lease_renew(std::vector<LeaseId> ids, CallOptions call = {});
  /// How long a lease still has, and which keys hang on it.
  Result<Response<LeaseInfo>> lease_time_to_live(LeaseId id, bool with_keys = false, CallOptions call = {});
  /// One page from `from` on.
  Result<Response<LeasePage>> lease_list(LeaseId from = {}, CallOptions call = {});

  // --- Watches
  // ------------------------------------------------------------------------------------------------------------------------
  /// Every revision from `options.from` on, once, in order and whole, across reconnections; ends only with WatchEnded.
  [[nodiscard]] Watch watch(WatchOptions options, WatchHandler handler);
  /// Fires once, when it is the key's turn (TurnOptions).
  [[nodiscard]] Watch watch_turn(TurnOptions options, WatchHandler handler);
  /// Takes a place in a queue and waits for its turn, without a round trip between the two: `place` makes the key `turn.own_key`
  /// or, if that is empty, is a sequence put, whose key it then is. `taken` is called exactly once, on the client's thread, with
  /// the outcome of the write; if that is an error, or tells no key (AppliedEarlier) where `own_key` is empty, the watch ends after
  /// it with `cancelled`. If it is a transaction that made no key because a compare did not hold, the turn is told as gone.
  [[nodiscard]] Watch queue_up(Write place, TurnOptions turn, std::optional<std::chrono::milliseconds> timeout, Callback taken,
                               WatchHandler handler);

  // --- The cluster
  // --------------------------------------------------------------------------------------------------------------------
  /// Forgets the history up to and including `revision`; keys that exist stay.
  Result<Response<Compacted>> compact(Revision revision, CallOptions call = {});
  Result<Response<Status>> status(CallOptions call = {});  ///< of the member this client is connected to
  /// Who belongs to the cluster.
  Result<Response<MemberList>> members(CallOptions call = {});
  /// A checksum of the state of the member this client is connected to.
  Result<Response<StateHash>> hash(CallOptions call = {});
  /// Hands the leadership to another member; `to` zero: the most caught-up other voter.
  Result<void> move_leader(MemberId to, CallOptions call = {});
  /// Adds a member that will be reached by the others at `peer_address` (HOST:PORT). It learns first and votes when it has caught
  /// up.
  Result<void> member_add(std::string name, std::string peer_address, CallOptions call = {});
  /// Removes a member.
  Result<void> member_remove(std::string name, CallOptions call = {});
  /// Tells the others that a member is reached at `peer_address` (HOST:PORT) from now on.
  Result<void> member_update(std::string name, std::string peer_address, CallOptions call = {});
  /// Changes who may do what (conclave/client/access.hpp). Access control begins with AccessChange::Enable.
  Result<void> access_change(AccessChange change, CallOptions call = {});
  /// Who may do what, as far as this client's user may know.
  Result<Response<AccessList>> access_list(CallOptions call = {});
  /// Changes what the cluster is to be. `settings` are made from those in members(), whose version they keep.
  Result<void> cluster_apply(ClusterSettings settings, CallOptions call = {});

  // --- Any request, without blocking
  // ------------------------------------------------------------------------------------------------------
  /// `done` is called exactly once, on the client's thread. `stop`: as in CallOptions.
  void execute(Request request, std::optional<std::chrono::milliseconds> timeout, Callback done, std::stop_token stop = {});
  /// The same with a future.
  [[nodiscard]] std::future<Result<Reply>> submit(Request request, std::optional<std::chrono::milliseconds> timeout = std::nullopt,
                                                  std::stop_token stop = {});

  /// Requests, retries, reconnects, latency and the current member. All zero once the client is closed.
  [[nodiscard]] ClientStats stats() const;

  /// Zero while no session is open, as before the first write; and as a lease, zero means none. A key that is to go with the program
  /// needs lease(). If the session has ended for idleness, this call opens the next one and waits for that. If it cannot, as in a
  /// callback, it returns the old id. After this call the client keeps its session also while it is idle.
  [[nodiscard]] LeaseId session() const;
  /// The port for recipes: conclave/client_loop.hpp, and "Write your own recipe" in docs/internals/recipes.md.
  [[nodiscard]] std::shared_ptr<ClientLoop> loop() const;

  struct Impl;

 private:
  explicit Client(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace conclave
