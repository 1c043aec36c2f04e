#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "conclave/base/result.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/forwarding_links.hpp"

namespace conclave::monitoring {

/// Makes the linearizable reads of health checks in the member's own name, without a port for clients. Each read is a short client
/// connection to the engine; the replies for all other connections pass through. Loop thread only.
class ReadProbe final : public engine::ForwardingLinks {
 public:
  using Deliver = std::function<void(engine::Event)>;
  using Done = std::function<void(Result<void>)>;

  /// `deliver` queues an event for the engine's next pass. `next` outlives this, and ignores connections that it does not know.
  ReadProbe(engine::ClientLinks& next, Deliver deliver);

  /// `done` is called once, during a later pass of the engine, unless the process ends.
  void read(Done done);

  void reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
             const engine::ReplyBody& body) override;

 private:
  /// The transport numbers its connections from 1, and the gateway from 2^63.
  static constexpr std::uint64_t first_connection = 1ULL << 62U;

  Deliver deliver_;
  engine::ConnectionId last_connection_{first_connection};
  std::map<engine::ConnectionId, Done> pending_;
};

}  // namespace conclave::monitoring
