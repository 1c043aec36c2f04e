#pragma once

#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "stream_task.hpp"

namespace conclave::gateway {

/// In an election that is shared with conclave's recipes, replaces a candidate's record by the value that it proclaims.
void show_proclaimed_value(mvccpb::KeyValue& leader);

/// Follows one election: a message with the leader's key and value, and another each time that either changes. All keys of the
/// election are read once and then watched, so each proclamation is told, in order.
class ElectionObserver final : public StreamTask, public StreamSink {
 public:
  /// `context` and `out` outlive it.
  ElectionObserver(const CallContext& context, const StreamOpening& opening, MessageSink& out)
      : context_(context), identity_(opening.identity), out_(out), alive_(std::make_shared<bool>(true)) {}
  ~ElectionObserver() override;
  ElectionObserver(const ElectionObserver&) = delete;
  ElectionObserver& operator=(const ElectionObserver&) = delete;

  /// The first request; further ones are passed over.
  void take(const google::protobuf::Message& ask) override;
  void written(std::size_t credit) override;
  void on_idle() override;
  /// Answers that are on their way find nobody.
  void stop() override { alive_.reset(); }

  void on_reply(engine::RequestId request, const engine::ReplyHeader& header, const engine::ReplyBody& body) override;
  void on_events(const PushedEvents& pushed) override;
  void on_bookmark(const PushedBookmark& pushed) override;
  void on_watch_ended(engine::WatchId watch, const engine::WatchEnded& why) override;
  void on_leader_news(bool) override {}

 private:
  struct Contender {
    std::string key;
    Bytes value;
    mvcc::KeyValue::Versions versions;
  };

  void begin();
  void watch(Revision from);
  void put(const KeyValueFields& kv);
  void tell(Revision revision);

  const CallContext& context_;
  Identity identity_;
  MessageSink& out_;
  std::shared_ptr<bool> alive_;  // asked for by answers that come late
  net::ClientMemory::Claim memory_ = context_.memory.reserve();
  std::string prefix_;
  std::optional<engine::ConnectionId> stream_;
  std::map<std::pair<Revision, std::string>, Contender> queue_;  // by the revision that created the key: the first leads
  std::unordered_map<std::string, Revision> created_;
  std::optional<Revision> complete_at_;  // of queue_; empty while a revision has arrived only in part
  Revision told_;                        // the last change of the leader's key that was told
};

}  // namespace conclave::gateway
