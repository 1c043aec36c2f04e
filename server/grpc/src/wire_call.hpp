#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/grpc/call.hpp"
#include "conclave/grpc/counters.hpp"
#include "conclave/grpc/services.hpp"
#include "conclave/http_core/grpc_wire.hpp"
#include "conclave/net/client_memory.hpp"
#include "deadlines.hpp"

namespace conclave::grpc {

/// A call over HTTP/2: an exchange whose bodies are sequences of messages.
class WireCall final : public Call, private Deadlines::Owner {
 public:
  /// `counters` and `deadlines` outlive the call.
  WireCall(http::ExchangePtr exchange, MethodCounters& counters, Deadlines& deadlines, const Limits& limits);
  ~WireCall() override;

  /// The call is aborted after `timeout`.
  void start(std::optional<Duration> timeout);

  [[nodiscard]] const std::string& method() const override { return exchange_->request().head.path; }
  [[nodiscard]] const http::Remote& remote() const override { return exchange_->request().remote; }
  [[nodiscard]] const http::Fields& all_metadata() const override { return exchange_->request().head.fields; }
  [[nodiscard]] std::optional<Duration> timeout() const override { return timeout_; }

  void read(std::function<void(Incoming)> then) override;
  bool write(std::string message) override;
  void finish(const Status& status) override;
  void reply(std::string_view message) override;
  bool write_in_pieces(std::size_t bytes, NextPiece next) override;
  void reply_in_pieces(std::size_t bytes, NextPiece next) override;
  [[nodiscard]] std::size_t queued_bytes() const override;
  void when_queued_below(std::size_t bytes, std::function<void()> then) override;
  void on_gone(std::function<void()> then) override;
  [[nodiscard]] bool over() const override { return over_; }

 private:
  struct Stall final : Deadlines::Owner {
    explicit Stall(WireCall& owner) : call(owner) {}
    void deadline_passed() override;
    WireCall& call;
    std::optional<Deadlines::Handle> handle;
    std::size_t taken_bytes = 0;  ///< at the last check
    Duration lasted{};
    std::uint64_t resident_before = 0;
  };

  void deadline_passed() override;
  void check_progress();
  [[nodiscard]] std::size_t taken_bytes() const { return written_ - std::min(written_, exchange_->queued_bytes()); }
  [[nodiscard]] bool is_within_message() const { return taken_bytes() < deferred_end_; }
  void take(Result<std::string> piece);
  void deliver();
  void read_more();
  /// Ends the call on the server's initiative, sends the status if the client is still connected, and notifies the handler.
  void abort(const Status& status);
  /// Writes the prefix of a response message. Returns false if the client accepts no more data.
  [[nodiscard]] bool write_prefix(std::size_t message_bytes);
  void count_sent(std::size_t message_bytes);
  void count_end(Code code);
  void send_status(const Status& status);

  http::ExchangePtr exchange_;
  MethodCounters& counters_;
  Deadlines& deadlines_;
  net::ClientMemory& memory_;
  MessageReader reader_;
  net::ClientMemory::Claim request_memory_ = memory_.request();
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  std::function<void(Incoming)> waiting_;  // the pending read
  bool reading_ = false;                   // a read of the exchange is pending
  bool ended_ = false;                     // the client has half-closed the stream
  bool over_ = false;
  bool had_grace_ = false;  // the deadline was extended
  std::function<void()> on_gone_;
  std::optional<Duration> timeout_;
  std::optional<Deadlines::Handle> deadline_;
  std::size_t written_ = 0;       // bytes of all response messages
  std::size_t deferred_end_ = 0;  // what written_ was after the last message in pieces
  bool replied_ = false;          // the status follows when the client has taken that message
  Stall stall_{*this};
};

}  // namespace conclave::grpc
