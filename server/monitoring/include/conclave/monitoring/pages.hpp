#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/engine/engine.hpp"
#include "conclave/grpc/counters.hpp"
#include "conclave/http/counters.hpp"
#include "conclave/http/router.hpp"
#include "conclave/monitoring/meter.hpp"
#include "conclave/transport/certificate_expiry.hpp"
#include "conclave/transport/counters.hpp"

namespace conclave::monitoring {

/// Where the pages come from. All of it outlives them and is looked at on the loop thread, which they keep waiting as briefly
/// as they can.
struct Sources {
  const engine::Engine& engine;
  const transport::Counters& transport;
  const Meter& meter;
  /// Makes one linearizable read and calls back once, later.
  std::function<void(std::function<void(Result<void>)>)> read;
  /// Of the server that gives the pages; null before it is there.
  std::function<const http::Counters*()> http;
  /// Runs what needs none of this, on another thread if there is one for it.
  std::function<void(std::function<void()>)> aside = [](const std::function<void()>& work) { work(); };
  /// Of the methods of gRPC on that server, as `http`.
  std::function<const grpc::Counters*()> grpc = [] { return nullptr; };
  bool tls = false;                 ///< members serve HTTP with TLS
  std::vector<std::string> cors{};  ///< further origins whose pages may read /ui/state; "*": all
  std::function<std::vector<transport::CertificateExpiry>()> certificates{};
  std::function<bool()> has_expired_certificate = [] { return false; };
};

/// GET /livez, /readyz (each check alone at /readyz/NAME; ?verbose, ?exclude=NAME), and /health as etcd has it.
void add_health(http::Router& router, const Sources& sources);

/// GET /metrics. Like the health checks, it shows no key, value or user.
void add_metrics(http::Router& router, const Sources& sources);

/// The dashboard at /ui, and this member's state for it at /ui/state. Pages of other members may read that state too, so a
/// dashboard shows all members and outlives the one that served it.
void add_dashboard(http::Router& router, const Sources& sources);

/// The paths of add_health() and add_metrics() for a process whose engine does not run: it is alive, not ready because of `reason`,
/// and has no leader. The handlers may run on any thread.
void add_pages_without_engine(http::Router& router, const std::string& reason);

}  // namespace conclave::monitoring
