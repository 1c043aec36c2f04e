#pragma once

#include "conclave/engine/ports.hpp"

namespace conclave::engine {

/// A ClientLinks that passes every call on to another one. Subclasses override the calls that they observe, or route().
class ForwardingLinks : public ClientLinks {
 public:
  /// `next` must outlive this object.
  explicit ForwardingLinks(ClientLinks& next) : next_(next) {}

  void reply(ConnectionId connection, RequestId request, const ReplyHeader& header, const ReplyBody& body) override {
    route(connection).reply(connection, request, header, body);
  }
  std::size_t push_events(ConnectionId connection, std::span<const WatchId> watches, Revision revision, const Bytes& events,
                          bool more) override {
    return route(connection).push_events(connection, watches, revision, events, more);
  }
  std::size_t push_bookmark(ConnectionId connection, std::span<const WatchId> watches, Revision revision) override {
    return route(connection).push_bookmark(connection, watches, revision);
  }
  void push_watch_ended(ConnectionId connection, WatchId watch, const WatchEnded& why) override {
    route(connection).push_watch_ended(connection, watch, why);
  }
  void push_turn(ConnectionId connection, WatchId watch, const mvcc::TurnFired& turn) override {
    route(connection).push_turn(connection, watch, turn);
  }
  void push_leader_news(ConnectionId connection, bool has_leader, MemberId leader) override {
    route(connection).push_leader_news(connection, has_leader, leader);
  }
  void close(ConnectionId connection, const Error& why) override { route(connection).close(connection, why); }
  void flush() override { next_.flush(); }

 protected:
  /// The links that serve a connection. flush() goes to `next` only, so any other target must send without it.
  [[nodiscard]] virtual ClientLinks& route(ConnectionId) { return next_; }

 private:
  ClientLinks& next_;
};

}  // namespace conclave::engine
