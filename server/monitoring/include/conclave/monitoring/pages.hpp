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
};

/// GET /livez, /readyz (each check alone at /readyz/NAME; ?verbose, ?exclude=NAME), /health as etcd has it, /metrics; the
/// dashboard at /ui, and this member's state for it at /ui/state. Pages of other members may read that state too, so a dashboard
/// shows all members and outlives the one that served it.
void add_pages(http::Router& router, Sources sources);

}  // namespace conclave::monitoring
