#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "conclave/engine/event.hpp"
#include "conclave/engine/forwarding_links.hpp"

namespace conclave::app {

/// Keeps strangers from the engine of a member that has a CA for clients. A stranger is a connection, of any protocol, that has
/// neither presented a certificate nor logged in with a valid password or token. It may only log in and read the status.
///
/// The gate does not look at whether access control is on, so no request slips through while that changes. It never decides which
/// user a connection is. Loop thread only.
class StrangerGate final : public engine::ForwardingLinks {
 public:
  struct Ports {
    std::function<void(engine::Event)> deliver;  ///< to the engine, which must not handle the event within the call
    std::function<engine::ReplyHeader()> header;
  };

  /// `clients` outlives it.
  StrangerGate(engine::ClientLinks& clients, Ports ports) : ForwardingLinks(clients), ports_(std::move(ports)) {}

  /// Passes the event on to the engine, now or after a login, or refuses it.
  void deliver(engine::Event event);

  void reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
             const engine::ReplyBody& body) override;

 private:
  struct Stranger {
    bool is_native = false;
    /// A native client sends requests right behind a login by token. They are held until that login has its response.
    std::optional<engine::RequestId> token_login{};
    std::vector<engine::ClientAsked> held{};
  };

  void on_connected(const engine::ClientConnected& connected);
  void on_request(Stranger& stranger, engine::ClientAsked asked);
  void refuse(const Stranger& stranger, const engine::ClientAsked& asked);

  Ports ports_;
  std::map<engine::ConnectionId, Stranger> strangers_;
};

}  // namespace conclave::app
