#pragma once

#include "conclave/grpc/call.hpp"
#include "stream_session.hpp"

namespace conclave::gateway {

/// A streaming call over gRPC.
class GrpcStream final : public StreamSession {
 public:
  /// `context` and `method` outlive it.
  GrpcStream(const CallContext& context, const StreamMethod& method, StreamSessions& sessions, grpc::CallPtr call)
      : StreamSession(sessions), context_(context), method_(method), call_(std::move(call)) {}

  /// Starts a call with a stream of requests.
  void start();
  /// Starts a call with a single request.
  void start(const std::string& request);

  [[nodiscard]] Bytes encode(const google::protobuf::Message& message) const override;
  [[nodiscard]] Encoding encoding() const override { return Encoding::protobuf; }
  void send_encoded(const Bytes& message) override;
  void send_rows(google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr result) override;
  void send_events(const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames) override;
  void finish() override;
  void fail(const ApiError& why) override;

 private:
  void when_taken(std::function<void()> then) override { call_->when_queued_below(1, std::move(then)); }
  void begin();
  void read_all();
  void on_message(const grpc::Call::Incoming& message);
  void take(const std::string& request);

  const CallContext& context_;
  const StreamMethod& method_;
  grpc::CallPtr call_;
  bool reading_ = false;
  bool read_more_ = false;
};

}  // namespace conclave::gateway
