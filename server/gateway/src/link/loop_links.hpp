#pragma once

#include <vector>

#include "inbox.hpp"
#include "last_header.hpp"

namespace conclave::gateway {

/// What the engine sees of HTTP clients. It runs on the loop thread and only queues, so a thousand clients that wait for one key
/// cost the engine no socket and no JSON. Nothing reaches the HTTP threads before flush().
class LoopLinks final : public engine::ClientLinks {
 public:
  explicit LoopLinks(LastHeader& last_header) : last_header_(last_header) {}

  /// For each HTTP thread, in the order of their numbers. `inbox` outlives this.
  void add_thread(Inbox& inbox) { inboxes_.push_back(&inbox); }

  void reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
             const engine::ReplyBody& body) override;
  std::size_t push_events(engine::ConnectionId connection, std::span<const engine::WatchId> watches, Revision revision,
                          const Bytes& events, bool more) override;
  std::size_t push_bookmark(engine::ConnectionId connection, std::span<const engine::WatchId> watches, Revision revision) override;
  void push_watch_ended(engine::ConnectionId connection, engine::WatchId watch, const engine::WatchEnded& why) override;
  void push_turn(engine::ConnectionId connection, engine::WatchId watch, const mvcc::TurnFired& turn) override;
  void push_leader_news(engine::ConnectionId connection, bool has_leader, MemberId leader) override;
  void close(engine::ConnectionId connection, const Error& why) override;
  void flush() override;

 private:
  void tell(engine::ConnectionId connection, Inbox::News news);

  LastHeader& last_header_;
  std::vector<Inbox*> inboxes_;
  engine::ReplyHeader header_;
  bool has_news_ = false;
};

}  // namespace conclave::gateway
