#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "carrier.hpp"
#include "channel.hpp"
#include "conclave/http/exchange.hpp"
#include "conclave/http_core/request_parser.hpp"
#include "conclave/http_core/response.hpp"
#include "shared.hpp"

namespace conclave::http {

/// One connection: reads requests one after the other, hands each to the handler, writes replies, keeps deadlines. Input that
/// nobody takes yet waits in a bounded buffer; beyond that the socket is not read.
class Connection final : public AnyConnection, public Carrier, public std::enable_shared_from_this<Connection> {
 public:
  Connection(std::shared_ptr<Shared> shared, std::unique_ptr<Channel> channel);

  void start(bool in_reserve);
  void sweep() override;
  void stop() override;
  void close() override;
  [[nodiscard]] Instant waiting_since() const override { return phase_ == Phase::head && queued_bytes() == 0 ? since_ : Instant::max(); }
  /// Answers once, to a client that there is no room for, and closes.
  void turn_away(const Refusal& refusal);

  // For exchanges; calls for another than the present one do nothing.
  void read(const Exchange& exchange, bool whole, std::function<void(Result<std::string>)> then) override;
  void reply(const Exchange& exchange, Reply reply) override;
  void refuse(const Exchange& exchange, const Refusal& refusal, Fields fields) override;
  void begin(const Exchange& exchange, int status, Fields fields) override;
  [[nodiscard]] bool write(const Exchange& exchange, std::string_view text) override;
  [[nodiscard]] bool write_deferred(const Exchange& exchange, std::size_t bytes, NextPiece next) override;
  void drop_deferred() override { close(); }
  void finish(const Exchange& exchange, std::string_view text, const Fields& trailers) override;
  void abort() override { close(); }
  void dropped(const Exchange& exchange, bool begun, bool finished) override;
  void when_queued_below(std::size_t bytes, std::function<void()> then) override;
  [[nodiscard]] std::size_t queued_bytes() const override { return out_.size() + in_flight_.size() - written_; }

 private:
  enum class Phase {
    handshake,
    head,       ///< a request's head is awaited or half there
    serving,    ///< an exchange is there: its body is read, its reply written
    closing,    ///< the last reply is being written
    lingering,  ///< everything is written; the other side is to close
    closed,
  };
  struct Waiter {
    std::size_t bytes = 0;
    std::function<void()> then;
  };

  // Input (connection.cpp).
  void read_more();
  void on_read(std::error_code failed, std::size_t size);
  void on_end_of_input(std::error_code why);
  void pump();
  [[nodiscard]] bool advance();
  [[nodiscard]] bool advance_head();
  [[nodiscard]] bool advance_body();
  void begin_exchange();
  [[nodiscard]] bool end_exchange();
  void refuse_request(const Refusal& refusal);
  void linger();
  /// False if the client turned out to speak another protocol and has another connection object now, or may still turn out so.
  [[nodiscard]] bool speaks_http1();
  void speak_http2();
  void speak_native();
  /// Nobody waits for an answer, nor is about to.
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] bool in_request() const { return parser_.in_request() || (!is_http1_ && !input_.empty()); }

  // Bodies (connection_body.cpp).
  void take_body(std::string_view piece);
  void deliver_body();
  std::string release_body();
  void body_failed(const Refusal& refusal);
  [[nodiscard]] bool body_waits() const;

  // Output (connection_reply.cpp).
  [[nodiscard]] bool is_present(const Exchange& exchange) const {
    return phase_ == Phase::serving && &exchange == present_ && !reply_ended_;
  }
  void send_head(int status, Fields fields, Framing framing, std::uint64_t length);
  void send_refusal(const Refusal& refusal, Fields fields);
  void end_reply();
  void add_chunk(std::string_view text);
  void send(std::string_view text);
  void write_some();
  void on_written(std::error_code failed, std::size_t size);
  void wake_waiters();

  std::shared_ptr<Shared> shared_;
  std::unique_ptr<Channel> channel_;
  RequestParser parser_;
  Remote remote_;
  Phase phase_ = Phase::handshake;
  Instant since_;  // the beginning of what the phase waits for
  std::size_t requests_ = 0;
  bool pumping_ = false;
  bool is_http1_ = false;  // its first bytes have ruled out the other protocols

  // Not cleared, so that its pages cost nothing until they are used.
  std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(channel_->read_bytes());
  std::string input_;
  bool reading_ = false;
  bool input_ended_ = false;

  // The present exchange.
  const Exchange* present_ = nullptr;
  std::weak_ptr<Exchange> exchange_;
  bool head_only_ = false;
  int minor_version_ = 1;
  std::optional<std::uint64_t> length_left_;  // of the body, if it was told
  bool expects_continue_ = false;
  bool request_ended_ = false;
  bool begun_ = false;
  bool reply_ended_ = false;
  bool keep_alive_ = true;
  Framing framing_ = Framing::length;
  std::string body_;
  net::ClientMemory::Claim body_memory_ = shared_->memory.request();
  std::optional<Error> body_error_;
  std::function<void(Result<std::string>)> reader_;
  bool reads_whole_ = false;
  Instant body_since_{};
  std::size_t discarded_ = 0;

  OutputQueue out_;
  net::ClientMemory::Claim out_memory_ = shared_->memory.buffer();
  std::string in_flight_;
  std::size_t written_ = 0;
  Instant wrote_{};
  std::vector<Waiter> waiters_;
};

}  // namespace conclave::http
