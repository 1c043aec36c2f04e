#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/peer_report.hpp"
#include "conclave/base/result.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/peering/member_now.hpp"
#include "conclave/protocol/operator.hpp"
#include "conclave/transport/certificate_expiry.hpp"
#include "conclave/transport/config.hpp"
#include "conclave/transport/counters.hpp"

namespace asio {
class io_context;
}

namespace conclave::net {
struct AcceptedConnection;
}

namespace conclave::transport {

using peering::Disowned;
using peering::MemberNow;

/// What a member without a data directory tells those who connect to it.
struct Waiting {
  PeerReport report;   ///< for other members without data
  std::string reason;  ///< for clients
  /// Called on the loop thread when a member with data connects, which shows that a cluster exists.
  std::function<void(const std::string& name, const std::string& peer_address, ClusterId cluster)> on_called;
};

/// A request at the client port that needs neither a quorum nor data.
struct OperatorCall {
  protocol::OperatorRequest request;
  std::string certificate_name{};    ///< the user in the caller's verified certificate; empty: none
  bool has_certificate = false;      ///< a verified one, perhaps without a name
  bool has_own_certificate = false;  ///< the caller presents this member's own certificate
  std::promise<Result<protocol::OperatorReply>> reply{};  ///< any thread sets it, exactly once
  std::vector<std::string> tls_problems{};  ///< for a rehearsal: expiring certificates and refused files of this member
  std::vector<std::string> serials_in_use{};  ///< likewise: of its own certificate for clients, and of its clients' certificates
};
/// All are called on the loop thread.
struct Examiner {
  std::function<void(PeerReport&)> complete;  ///< adds what only the program knows to a report for a peer
  std::function<void(OperatorCall)> take;
  std::function<void(const ListedMember&)> on_caller{};  ///< another member has connected; may be empty
};

/// What the loop drives: an engine, or a recorder in tests. Called on the thread that runs the loop only.
class Driven {
 public:
  virtual ~Driven() = default;
  virtual void deliver(engine::Event event) = 0;
  virtual void run_once(Instant now) = 0;
  /// After each pass, when everything it had to say is on its way: the place for what may block. False: meanwhile another thread
  /// has taken the loop over; this one leaves run() at once and touches nothing more.
  [[nodiscard]] virtual bool pass_ended() { return true; }
  [[nodiscard]] virtual Instant next_deadline() const = 0;
  [[nodiscard]] virtual bool finished() const = 0;
  [[nodiscard]] virtual MemberNow now() const = 0;
};

/// Sockets, TLS and timers of one member: the two listeners, the links to clients and peers, and the loop that drives the engine.
/// Everything happens on the thread that is in run(), except post() and wake-ups, which any thread may call.
class Transport {
 public:
  /// Binds both ports and loads the certificates; nothing is accepted before run(). Errors name the address or file. Ignores
  /// SIGPIPE for the process: TLS writes to a closed socket must be errors. `log` outlives the transport and is called on the loop
  /// thread.
  [[nodiscard]] static Result<std::unique_ptr<Transport>> open(const Config& config, LogSink& log);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  [[nodiscard]] engine::PeerLinks& peers();
  [[nodiscard]] engine::ClientLinks& clients();
  [[nodiscard]] const Counters& counters() const;
  /// The ports in use, also when the system chose them. Zero without Config::listen_client.
  [[nodiscard]] std::uint16_t client_port() const;
  [[nodiscard]] std::uint16_t peer_port() const;

  /// The loop, for others that listen in this process: their handlers run on the loop thread, between two passes of the engine.
  [[nodiscard]] asio::io_context& io();
  /// Hands an event to the engine from any thread; wakes the loop only if it sleeps.
  void post(engine::Event event);
  void post(std::vector<engine::Event> events);
  /// Serves a client that the HTTP port has accepted, under the TLS rules of that port. For any thread.
  void adopt_client(std::shared_ptr<net::AcceptedConnection> connection);
  /// Calls `handler` on the loop thread for each of these signals. At most once, before run().
  void on_signals(std::initializer_list<int> signals, std::function<void(int)> handler);
  /// Called on the loop thread when a peer says that this member may not go on.
  void on_disowned(std::function<void(Disowned, const Error&)> handler);
  /// From now on nobody is let in, and everybody is told this. Before run(), or on the loop thread.
  void set_waiting(Waiting waiting);
  /// Without one, operators' requests are refused. Before run().
  void set_examiner(Examiner examiner);
  /// Reads the certificate files again now, and tries changed ones on the other members. Calls `done` on the loop thread with
  /// whether anything new was loaded since the previous reload, or with why the old certificates stay in force.
  void reload_certificates(std::function<void(const Result<bool>&)> done);
  /// Whether the client port's files with this digest have passed the checks, so that the HTTP port may load them. For any thread.
  [[nodiscard]] bool has_approved_client_tls(const std::string& digest) const;
  /// The certificates in force on both ports. Like a new connection, it reloads files that have changed.
  [[nodiscard]] std::vector<CertificateExpiry> certificates();
  /// On the client port, so that no client can connect.
  [[nodiscard]] bool has_expired_certificate() const;

  /// The time base of run(): this process's monotonic clock.
  [[nodiscard]] static Instant clock();
  /// Accepts, and drives until `driven` is finished. Then says farewell to everybody, closes everything and returns true. False:
  /// the loop was taken over from this thread (Driven::pass_ended); whoever did calls run() again with the same `driven`.
  [[nodiscard]] bool run(Driven& driven);

 private:
  struct Parts;
  explicit Transport(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::transport
