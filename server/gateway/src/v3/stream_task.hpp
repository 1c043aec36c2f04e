#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "calls.hpp"
#include "conclave/gateway_core/row_writer.hpp"
#include "etcd/watch.pb.h"

namespace conclave::gateway {

/// The response side of a stream, in gRPC or JSON. No method blocks.
class MessageSink {
 public:
  virtual ~MessageSink() = default;
  void send(const google::protobuf::Message& message) { send_encoded(encode(message)); }
  /// The result suits every stream of this thread that has the same encoding().
  [[nodiscard]] virtual Bytes encode(const google::protobuf::Message& message) const = 0;
  [[nodiscard]] virtual Encoding encoding() const = 0;
  virtual void send_encoded(const Bytes& message) = 0;
  /// Sends `rest` with these events as one message.
  virtual void send_events(const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames) = 0;
  /// Sends a message whose rows are encoded straight from `result`.
  virtual void send_rows(google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr result) = 0;
  /// Records the flow-control credit of the messages sent so far. StreamTask::written() gets it back once they have been written.
  virtual void owe(std::size_t credit) = 0;
  /// Calls StreamTask::written() without credit, when the streams that asked before have had their turn.
  virtual void await_turn() = 0;
  /// Ends the stream successfully.
  virtual void finish() = 0;
  /// Ends the stream with an error.
  virtual void fail(const ApiError& why) = 0;
};

/// The handler of one streaming call. Its sink is valid until stop(); replies of the engine may still arrive after that.
class StreamTask {
 public:
  virtual ~StreamTask() = default;
  /// Handles one request, of the type that StreamMethod::make creates.
  virtual void take(const google::protobuf::Message& request) = 0;
  /// The client has sent its last request.
  virtual void complete() {}
  /// Returns the credit of messages that have been written to the network.
  virtual void written(std::size_t) {}
  /// Nothing was sent for a while, and a proxy may soon close the stream. A task whose messages are whole states repeats the last.
  virtual void on_idle() {}
  /// The stream has ended: the sink must not be used any more.
  virtual void stop() {}
};

/// The client that opened a stream.
struct StreamOpening {
  Identity identity;
  /// etcd's Go client drops the reason when a running watch is cancelled, and closes the watch's channel without an error.
  bool hides_cancel_reason = false;
};

/// A streaming method.
struct StreamMethod {
  std::string name;  ///< in gRPC
  std::string path;  ///< in JSON, after the version
  bool many_requests = false;
  std::unique_ptr<google::protobuf::Message> (*make)() = nullptr;
  std::shared_ptr<StreamTask> (*open)(const CallContext& context, const StreamOpening& opening, MessageSink& out) = nullptr;
};
[[nodiscard]] std::span<const StreamMethod> stream_methods();
/// Finds a method by its JSON path; null if there is none.
[[nodiscard]] const StreamMethod* stream_method_at(std::string_view path);

}  // namespace conclave::gateway
