#pragma once

#include <deque>
#include <memory>

#include "stream_task.hpp"

namespace conclave::gateway {

/// The keep-alives of one stream, one after the other: each request gives one answer, and after the last the stream ends.
class KeepAliveStream final : public StreamTask, public std::enable_shared_from_this<KeepAliveStream> {
 public:
  /// `context` outlives the stream.
  KeepAliveStream(const CallContext& context, const StreamOpening& opening, MessageSink& out)
      : context_(context), identity_(opening.identity), out_(&out) {}

  void take(const google::protobuf::Message& ask) override;
  void complete() override;
  void stop() override { out_ = nullptr; }

 private:
  void ask_next();
  void on_reply(LeaseId id, const engine::ReplyHeader& header, const engine::ReplyBody& body);
  void fail(const ApiError& why);
  void finish();

  const CallContext& context_;
  Identity identity_;
  MessageSink* out_;
  std::deque<LeaseId> waiting_;
  bool asking_ = false;
  bool complete_ = false;
};

}  // namespace conclave::gateway
