#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "audit_log.hpp"
#include "conclave/codec/request_summary.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::app {

/// Observes requests and responses, and records changes and rejections in the audit log. Loop thread only.
class AuditTap final : public engine::ClientLinks {
 public:
  /// `log` and `clients` outlive it.
  AuditTap(AuditLog& log, engine::ClientLinks& clients) : log_(log), clients_(clients) {}

  /// Before the event is delivered to the engine.
  void saw(const engine::Event& event);

  void reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
             const engine::ReplyBody& body) override;
  std::size_t push_events(engine::ConnectionId connection, std::span<const engine::WatchId> watches, Revision revision,
                          const Bytes& events, bool more) override {
    return clients_.push_events(connection, watches, revision, events, more);
  }
  std::size_t push_bookmark(engine::ConnectionId connection, std::span<const engine::WatchId> watches, Revision revision) override {
    return clients_.push_bookmark(connection, watches, revision);
  }
  void push_watch_ended(engine::ConnectionId connection, engine::WatchId watch, const engine::WatchEnded& why) override;
  void push_turn(engine::ConnectionId connection, engine::WatchId watch, const mvcc::TurnFired& turn) override {
    clients_.push_turn(connection, watch, turn);
  }
  void push_leader_news(engine::ConnectionId connection, bool has_leader, MemberId leader) override {
    clients_.push_leader_news(connection, has_leader, leader);
  }
  void close(engine::ConnectionId connection, const Error& why) override { clients_.close(connection, why); }
  void flush() override { clients_.flush(); }

 private:
  struct Client {
    std::string user;
    std::string address;
  };
  [[nodiscard]] AuditRecord record_of(engine::ConnectionId connection, codec::RequestSummary asked) const;

  AuditLog& log_;
  engine::ClientLinks& clients_;
  std::map<engine::ConnectionId, Client> connected_;
  std::map<std::pair<engine::ConnectionId, engine::RequestId>, codec::RequestSummary> pending_;
};

}  // namespace conclave::app
