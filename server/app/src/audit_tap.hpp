#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "audit_log.hpp"
#include "conclave/codec/request_summary.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/forwarding_links.hpp"

namespace conclave::app {

/// Observes requests and responses, and records changes and rejections in the audit log. Loop thread only.
class AuditTap final : public engine::ForwardingLinks {
 public:
  /// `log` and `clients` outlive it.
  AuditTap(AuditLog& log, engine::ClientLinks& clients) : ForwardingLinks(clients), log_(log) {}

  /// Before the event is delivered to the engine.
  void saw(const engine::Event& event);

  void reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
             const engine::ReplyBody& body) override;
  void push_watch_ended(engine::ConnectionId connection, engine::WatchId watch, const engine::WatchEnded& why) override;

 private:
  struct Client {
    std::string user;
    std::string address;
  };
  [[nodiscard]] AuditRecord record_of(engine::ConnectionId connection, codec::RequestSummary asked) const;

  AuditLog& log_;
  std::map<engine::ConnectionId, Client> connected_;
  std::map<std::pair<engine::ConnectionId, engine::RequestId>, codec::RequestSummary> pending_;
};

}  // namespace conclave::app
