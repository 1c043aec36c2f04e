#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "calls.hpp"

namespace conclave::gateway {

/// Where the messages of a stream go, in whatever encoding. All of it only queues.
class MessageSink {
 public:
  virtual ~MessageSink() = default;
  virtual void send(const google::protobuf::Message& message) = 0;
  /// Appends the events to a row of them, as they stand in this stream.
  virtual void add_events(std::string& row, EventForms& events) = 0;
  /// `rest` with such a row.
  virtual void send_events(const etcdserverpb::WatchResponse& rest, std::string_view row) = 0;
  /// What the messages before are worth; given to StreamTask::written when they have left for the network.
  virtual void owe(std::size_t credit) = 0;
  /// After the last message.
  virtual void finish() = 0;
  /// Tells the client why the stream ends.
  virtual void fail(const ApiError& why) = 0;
};

/// What a stream does with what its client sends. It is made with a sink that outlives it, but for answers that come after stop().
class StreamTask {
 public:
  virtual ~StreamTask() = default;
  /// One request, of the type that stream_methods() says.
  virtual void take(const google::protobuf::Message& ask) = 0;
  /// No request will follow.
  virtual void complete() {}
  /// Credit of messages that have left for the network.
  virtual void written(std::size_t) {}
  /// The stream has ended: the sink must not be used any more.
  virtual void stop() {}
};

/// Who opened a stream.
struct StreamOpening {
  Identity identity;
  bool needs_leader = false;  ///< it ends after an election timeout without a leader, so that the client goes elsewhere
};

/// A method with more than one request or answer.
struct StreamMethod {
  std::string_view name;  ///< in gRPC
  std::string_view path;  ///< in JSON, behind the version
  bool many_requests = false;
  std::unique_ptr<google::protobuf::Message> (*make)() = nullptr;
  std::shared_ptr<StreamTask> (*open)(const CallContext& context, const StreamOpening& opening, MessageSink& out) = nullptr;
};
[[nodiscard]] std::span<const StreamMethod> stream_methods();
/// By its JSON path; null if there is none.
[[nodiscard]] const StreamMethod* stream_method_at(std::string_view path);

}  // namespace conclave::gateway
