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

  void send(const google::protobuf::Message& message) override;
  [[nodiscard]] std::string encode_events(EventForms& events) const override { return std::string(events.wire()); }
  void send_events(const etcdserverpb::WatchResponse& rest, std::vector<std::string> batch) override;
  [[nodiscard]] std::size_t batch_bytes_max() const override { return context_.settings.limits.streamed_bytes_max - 1024; }
  void finish() override;
  void fail(const ApiError& why) override;

 private:
  void when_taken(std::function<void()> then) override { call_->when_queued_below(stream_low_water_bytes, std::move(then)); }
  void begin();
  void read_all();
  void on_message(const grpc::Call::Incoming& message);
  void take(const std::string& request);
  void write(std::string message);

  const CallContext& context_;
  const StreamMethod& method_;
  grpc::CallPtr call_;
  bool reading_ = false;
  bool read_more_ = false;
};

}  // namespace conclave::gateway
