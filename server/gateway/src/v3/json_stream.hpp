#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <string>

#include "conclave/gateway_core/json_splitter.hpp"
#include "conclave/http/exchange.hpp"
#include "stream_session.hpp"

namespace conclave::gateway {

/// A streaming call over JSON. The request body is a sequence of objects, and the response has one line for each message, each sent
/// as one chunk.
class JsonStream final : public StreamSession {
 public:
  /// `context`, `method` and `io` outlive it.
  JsonStream(const CallContext& context, const StreamMethod& method, asio::io_context& io, StreamSessions& sessions,
             http::ExchangePtr exchange)
      : StreamSession(sessions),
        context_(context),
        method_(method),
        exchange_(std::move(exchange)),
        splitter_(context.settings.json),
        deadline_(io),
        idle_(io) {}

  /// `timeout` applies to the whole stream.
  void start(std::optional<Duration> timeout);
  void release() override;

  [[nodiscard]] Bytes encode(const google::protobuf::Message& message) const override;
  [[nodiscard]] Encoding encoding() const override { return Encoding::json; }
  void send_encoded(const Bytes& message) override;
  void send_rows(google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr result) override;
  void send_events(const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames) override;
  void finish() override;
  void fail(const ApiError& why) override;

 private:
  void when_taken(std::function<void()> then) override;
  void await_idle();
  void read_next();
  void on_piece(const Result<std::string>& piece);
  void take(const std::string& object);
  void begin_line();
  /// Without the second, nginx holds the lines back until its buffer is full.
  [[nodiscard]] static http::Fields fields() { return {{"Content-Type", "application/json"}, {"X-Accel-Buffering", "no"}}; }

  const CallContext& context_;
  const StreamMethod& method_;
  http::ExchangePtr exchange_;
  JsonSplitter splitter_;
  std::size_t partial_bytes_ = 0;  // of the object that has not ended yet, to within one piece
  net::ClientMemory::Claim partial_memory_ = context_.memory.request();
  asio::steady_timer deadline_;
  asio::steady_timer idle_;
  asio::steady_timer::time_point idle_since_ = asio::steady_timer::clock_type::now();
};

}  // namespace conclave::gateway
