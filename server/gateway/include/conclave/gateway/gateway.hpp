#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/engine/request_limits.hpp"
#include "conclave/grpc/counters.hpp"
#include "conclave/grpc/services.hpp"
#include "conclave/http/counters.hpp"
#include "conclave/http/options.hpp"
#include "conclave/http/router.hpp"

namespace asio {
class io_context;
}

namespace conclave::gateway {

struct Config {
  http::Options http;
  ClusterId cluster;
  engine::RequestLimits requests;  ///< unless the cluster settings have others
  std::string version;            ///< of the program
  bool peer_tls = false;          ///< members reach each other with TLS: how their URLs begin
  std::vector<std::string> cors;  ///< origins of pages that may ask; "*": all
  Duration election_timeout{};    ///< which conclave's clients are told
  std::size_t threads = 1;              ///< that share the connections; at most 128
  std::function<double()> memory_share = [] { return 0.0; };  ///< how much of its limit the process uses; any thread
};

/// What a member serves over HTTP: the interface of etcd v3 as gRPC and as JSON, the v2 keys API and /version (docs/use/etcd-api.md). To
/// the engine its requests are those of client connections. All of it happens on threads of its own, which give way to the
/// engine's; the methods here are for the engine's thread.
class Gateway {
 public:
  using Deliver = std::function<void(std::vector<engine::Event>)>;
  /// Binds the port. `deliver` hands events to the engine for its next pass, from any thread. `loop` is where the engine runs; it
  /// and `log`, which is thread-safe, outlive the gateway.
  [[nodiscard]] static Result<std::unique_ptr<Gateway>> open(asio::io_context& loop, const Config& config, Deliver deliver, LogSink& log);
  ~Gateway();
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  /// The engine's way to clients: to those of this gateway, and to all others through `others`, which lives as long.
  [[nodiscard]] engine::ClientLinks& clients(engine::ClientLinks& others);
  /// After each pass of the engine: requests are admitted by the limits of these settings, and by whether there is a leader.
  void follow(const raft::ClusterSettings& settings, const engine::ReplyHeader& now);
  /// After each pass of the engine: requests that expect another timeline are refused.
  void set_timeline(const raft::Timeline& timeline);
  /// After each pass of the engine: hands its output to the threads.
  void flush();
  /// Further paths, for what else the member serves on this port: their handlers run on the engine's thread, with an exchange that
  /// only replies or refuses. Before start().
  [[nodiscard]] http::Router& router();
  /// Begins to answer. At most once.
  void start();
  [[nodiscard]] std::uint16_t port() const;
  /// Further connections are refused, or may make only short calls.
  [[nodiscard]] bool is_at_limit() const;
  /// For those handlers: what the server had counted when the request came.
  [[nodiscard]] const http::Counters& counters() const;
  [[nodiscard]] const grpc::Counters& grpc_counters() const;
  /// Brings both up to date, and then calls `then` on the engine's thread.
  void refresh_counters(std::function<void()> then);
  /// The member is about to end: clients of gRPC are told to make further calls elsewhere. `then` is called once, on another thread,
  /// when the calls that were under way are answered, or after a second or so.
  void retire(std::function<void()> then);
  /// Runs `work` on one of the gateway's threads, for what would hold up the engine's.
  void run_aside(std::function<void()> work);

 private:
  struct Parts;
  explicit Gateway(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::gateway
