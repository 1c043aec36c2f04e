#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/grpc/call.hpp"
#include "conclave/grpc/counters.hpp"
#include "conclave/http_core/grpc_wire.hpp"
#include "deadlines.hpp"

namespace conclave::grpc {

/// A call over HTTP/2: an exchange whose bodies are sequences of messages.
class WireCall final : public Call, private Deadlines::Owner {
 public:
  /// `counters` and `deadlines` outlive the call.
  WireCall(http::ExchangePtr exchange, MethodCounters& counters, Deadlines& deadlines, std::size_t message_bytes_max);
  ~WireCall() override;

  /// The call is aborted after `timeout`.
  void start(std::optional<Duration> timeout);

  [[nodiscard]] const std::string& method() const override { return exchange_->request().head.path; }
  [[nodiscard]] const http::Remote& remote() const override { return exchange_->request().remote; }
  [[nodiscard]] const std::string* metadata(std::string_view name) const override {
    return exchange_->request().head.fields.find(name);
  }
  [[nodiscard]] std::optional<Duration> timeout() const override { return timeout_; }

  void read(std::function<void(Incoming)> then) override;
  bool write(std::string_view message) override;
  void finish(const Status& status) override;
  void reply(std::string_view message) override;
  [[nodiscard]] std::size_t queued_bytes() const override { return over_ ? 0 : exchange_->queued_bytes(); }
  void when_queued_below(std::size_t bytes, std::function<void()> then) override;
  void on_gone(std::function<void()> then) override;
  [[nodiscard]] bool over() const override { return over_; }

 private:
  void deadline_passed() override;
  void take(Result<std::string> piece);
  void deliver();
  void read_more();
  /// Ends the call on the server's initiative, sends the status if the client is still connected, and notifies the handler.
  void abort(const Status& status);
  /// Writes the prefix of a response message. Returns false if the client accepts no more data.
  [[nodiscard]] bool write_prefix(std::size_t message_bytes);
  void count_end(Code code);
  void send_status(const Status& status);

  http::ExchangePtr exchange_;
  MethodCounters& counters_;
  Deadlines& deadlines_;
  MessageReader reader_;
  std::function<void(Incoming)> waiting_;  // the pending read
  bool reading_ = false;                   // a read of the exchange is pending
  bool ended_ = false;                     // the client has half-closed the stream
  bool over_ = false;
  std::function<void()> on_gone_;
  std::optional<Duration> timeout_;
  std::optional<Deadlines::Handle> deadline_;
};

}  // namespace conclave::grpc
