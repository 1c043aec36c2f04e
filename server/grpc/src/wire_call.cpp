#include "wire_call.hpp"

#include <algorithm>
#include <utility>

namespace conclave::grpc {
namespace {

constexpr std::string_view grpc_type = "application/grpc";

/// A larger message is not queued on the connection at once, where it would count against the client's other calls.
constexpr std::size_t small_message_bytes_max = 2 << 20;
constexpr std::size_t small_bytes_waiting_max = 16 << 20;
constexpr std::size_t piece_bytes = 64 << 10;
constexpr Duration stall_max = seconds(30);
constexpr Duration deadline_grace = seconds(2);
const Status not_reading{Code::resource_exhausted, "the client is not reading its responses"};

http::Fields status_fields(const Status& status) {
  return {{"grpc-status", std::to_string(static_cast<int>(status.code))}, {"grpc-message", encode_text(status.text)}};
}

std::string encoding_of(const http::Request& request) { return std::string(request.head.fields.get("grpc-encoding")); }

}  // namespace

WireCall::WireCall(http::ExchangePtr exchange, MethodCounters& counters, Deadlines& deadlines, std::size_t message_bytes_max)
    : exchange_(std::move(exchange)),
      counters_(counters),
      deadlines_(deadlines),
      reader_(message_bytes_max, encoding_of(exchange_->request())) {
  ++counters_.started;
}

WireCall::~WireCall() {
  if (!over_) send_status({Code::internal, "internal error: the request handler sent no response"});
}

void WireCall::start(std::optional<Duration> timeout) {
  exchange_->on_gone([weak = weak_from_this()] {
    if (const auto call = weak.lock()) static_cast<WireCall&>(*call).abort({Code::cancelled, "context canceled"});
  });
  timeout_ = timeout;
  if (timeout) deadline_ = deadlines_.add(*timeout, *this);
}

void WireCall::deadline_passed() {
  deadline_.reset();
  // Older releases of grpc-go report any end within a message, even a reset, as INTERNAL. The client's own timer is due now, so it
  // gets the time to cancel the call itself.
  if (is_within_message() && !std::exchange(had_grace_, true)) {
    deadline_ = deadlines_.add(deadline_grace, *this);
    return;
  }
  abort({Code::deadline_exceeded, "context deadline exceeded"});
}

// --- Requests

void WireCall::read(std::function<void(Incoming)> then) {
  if (over_) return then(fail(Errc::connection_lost, "the call has ended"));
  if (waiting_) return then(fail(Errc::invalid_argument, "another read of this call is in progress"));
  const auto self = shared_from_this();
  waiting_ = std::move(then);
  deliver();
}

void WireCall::deliver() {
  if (!waiting_) return;
  if (std::optional<std::string> message = reader_.next()) {
    ++counters_.messages_in;
    counters_.bytes_in += message->size();
    return std::exchange(waiting_, nullptr)(std::move(message));
  }
  if (reader_.refusal()) return abort(*reader_.refusal());
  if (!ended_) return read_more();
  if (reader_.in_message()) return abort({Code::internal, "the request ended in the middle of a message"});
  std::exchange(waiting_, nullptr)(std::optional<std::string>());
}

void WireCall::read_more() {
  if (std::exchange(reading_, true)) return;
  exchange_->read_piece([weak = weak_from_this()](Result<std::string> piece) {
    if (const auto call = weak.lock()) static_cast<WireCall&>(*call).take(std::move(piece));
  });
}

void WireCall::take(Result<std::string> piece) {
  reading_ = false;
  if (over_) return;
  if (!piece.has_value()) return abort({Code::cancelled, piece.error().context});
  if (piece->empty()) {
    ended_ = true;
  } else {
    reader_.add(std::move(*piece));
  }
  deliver();
}

// --- Responses

bool WireCall::write_prefix(std::size_t message_bytes) {
  if (!exchange_->begun()) exchange_->begin(200, {{"content-type", std::string(grpc_type)}});
  const auto prefix = message_prefix(message_bytes);
  return exchange_->write({prefix.data(), prefix.size()});
}

bool WireCall::write(std::string message) {
  if (over_ || final_status_) return false;
  if (!outbox_.empty() || message.size() > small_message_bytes_max) {
    const std::size_t bytes = message.size();
    send_later({bytes, [message = std::move(message), at = std::size_t{0}](std::size_t some) mutable {
                  return message.substr(std::exchange(at, std::min(message.size(), at + some)), some);
                }});
    return !over_;
  }
  const bool taken = write_prefix(message.size()) && exchange_->write(message);
  if (taken) {
    count_sent(message.size());
  } else {
    abort(not_reading);
  }
  return taken;
}

bool WireCall::write_in_pieces(std::size_t bytes, NextPiece next) {
  if (over_ || final_status_) return false;
  send_later({bytes, std::move(next)});
  return !over_;
}

void WireCall::reply_in_pieces(std::size_t bytes, NextPiece next) {
  if (over_ || final_status_) return;
  final_status_.emplace();
  on_gone_ = nullptr;
  waiting_ = nullptr;
  send_later({bytes, std::move(next)});
}

void WireCall::send_later(Outgoing message) {
  if (message.bytes <= small_message_bytes_max) small_bytes_waiting_ += message.bytes;
  if (small_bytes_waiting_ > small_bytes_waiting_max) return abort(not_reading);
  outbox_.push_back(std::move(message));
  if (outbox_.size() == 1) pump();
}

/// The exchange keeps the call alive while it waits for the client.
void WireCall::pump() {
  const auto self = std::static_pointer_cast<WireCall>(shared_from_this());
  end_stall_timer();
  while (!over_ && !outbox_.empty()) {
    if (exchange_->queued_bytes() >= piece_bytes) {
      stall_.handle = deadlines_.add(stall_max, stall_);
      return exchange_->when_queued_below(piece_bytes, [self] { self->pump(); });
    }
    Outgoing& message = outbox_.front();
    const std::size_t bytes = message.bytes;
    const bool begins = message.written == 0;
    const std::string piece = bytes == 0 ? std::string() : message.next(piece_bytes);
    message.written += piece.size();
    const bool ends = message.written >= bytes;
    if ((begins && !write_prefix(bytes)) || !exchange_->write(piece)) return abort(not_reading);
    if (!ends) continue;
    count_sent(bytes);
    if (bytes <= small_message_bytes_max) small_bytes_waiting_ -= bytes;
    outbox_.pop_front();
  }
  if (!over_ && final_status_) send_status(*final_status_);
  for (auto& [bytes, then] : std::exchange(after_outbox_, {})) when_queued_below(bytes, std::move(then));
}

void WireCall::end_stall_timer() {
  if (const auto handle = std::exchange(stall_.handle, std::nullopt)) deadlines_.remove(*handle);
}

void WireCall::Stall::deadline_passed() {
  handle.reset();
  call.abort(not_reading);
}

std::size_t WireCall::queued_bytes() const {
  if (over_) return 0;
  std::size_t bytes = exchange_->queued_bytes();
  for (const Outgoing& message : outbox_) bytes += message.bytes - message.written;
  return bytes;
}

void WireCall::reply(std::string_view message) {
  if (over_ || final_status_) return;
  const auto self = shared_from_this();
  if (!outbox_.empty()) {
    if (write(std::string(message))) finish({});
    return;
  }
  if (!write_prefix(message.size())) return abort(not_reading);
  count_sent(message.size());
  count_end(Code::ok);
  on_gone_ = nullptr;
  waiting_ = nullptr;
  exchange_->finish(message, status_fields({}));
}

void WireCall::count_sent(std::size_t message_bytes) {
  ++counters_.messages_out;
  counters_.bytes_out += message_bytes;
}

void WireCall::count_end(Code code) {
  over_ = true;
  outbox_.clear();
  end_stall_timer();
  if (const auto handle = std::exchange(deadline_, std::nullopt)) deadlines_.remove(*handle);
  ++counters_.handled[static_cast<std::size_t>(code)];
  counters_.handling.observe(std::chrono::steady_clock::now() - started_);
}

void WireCall::send_status(const Status& status) {
  // A status after a part of a message looks like a broken server. But a client that has stopped reading gets no reset: etcd's Go
  // client resumes its watches after INTERNAL, and gives them up after CANCELLED.
  const bool resets = is_within_message() && status.code != not_reading.code;
  count_end(status.code);
  if (resets) return exchange_->abort();
  if (exchange_->begun()) return exchange_->finish({}, status_fields(status));
  // A call without response messages ends with a single header block ("Trailers-Only" in gRPC's specification).
  exchange_->reply({200, {}, std::string(grpc_type), status_fields(status)});
}

void WireCall::finish(const Status& status) {
  if (over_ || final_status_) return;
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  waiting_ = nullptr;
  if (outbox_.empty()) return send_status(status);
  final_status_ = status;
}

void WireCall::abort(const Status& status) {
  if (over_) return;
  const auto self = shared_from_this();
  send_status(status);
  if (auto waiting = std::exchange(waiting_, nullptr)) waiting(fail(Errc::connection_lost, status.text));
  if (auto then = std::exchange(on_gone_, nullptr)) then();
}

void WireCall::when_queued_below(std::size_t bytes, std::function<void()> then) {
  if (over_) return then();
  if (!outbox_.empty()) return static_cast<void>(after_outbox_.emplace_back(bytes, std::move(then)));
  exchange_->when_queued_below(bytes, std::move(then));
}

void WireCall::on_gone(std::function<void()> then) {
  if (over_) return then();
  on_gone_ = std::move(then);
}

}  // namespace conclave::grpc
