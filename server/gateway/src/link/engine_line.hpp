#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "conclave/engine/types.hpp"
#include "conclave/gateway_core/home.hpp"
#include "identity.hpp"

namespace conclave::gateway {

/// A connection of the gateway to the engine, and whose it is.
struct EngineLine {
  using Held = std::vector<std::pair<engine::RequestId, engine::ClientBody>>;

  engine::ConnectionId connection;
  Identity identity;
  std::chrono::steady_clock::time_point since;
  std::size_t waiting = 0;  ///< answers that requests which share the line wait for
  bool kept = false;        ///< further requests of the identity come here
  /// What was asked before the engine said whose the line is. Nothing: it has, or need not.
  std::optional<Held> held{};
  std::optional<mvcc::Refused> refused{};  ///< the login, and so all that is asked
  std::optional<Home> home{};
};

}  // namespace conclave::gateway
