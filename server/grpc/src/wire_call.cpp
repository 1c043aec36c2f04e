#include "wire_call.hpp"

#include <utility>

namespace conclave::grpc {
namespace {

constexpr std::string_view grpc_type = "application/grpc";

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

bool WireCall::write(std::string_view message) {
  if (over_) return false;
  const bool taken = write_prefix(message.size()) && exchange_->write(message);
  if (taken) {
    ++counters_.messages_out;
  } else {
    abort({Code::resource_exhausted, "the client is not reading its responses"});
  }
  return taken;
}

void WireCall::reply(std::string_view message) {
  if (over_) return;
  const auto self = shared_from_this();
  if (!write_prefix(message.size())) return abort({Code::resource_exhausted, "the client is not reading its responses"});
  ++counters_.messages_out;
  count_end(Code::ok);
  on_gone_ = nullptr;
  waiting_ = nullptr;
  exchange_->finish(message, status_fields({}));
}

void WireCall::count_end(Code code) {
  over_ = true;
  if (const auto handle = std::exchange(deadline_, std::nullopt)) deadlines_.remove(*handle);
  ++counters_.handled[static_cast<std::size_t>(code)];
}

void WireCall::send_status(const Status& status) {
  count_end(status.code);
  if (exchange_->begun()) return exchange_->finish({}, status_fields(status));
  // A call without response messages ends with a single header block ("Trailers-Only" in gRPC's specification).
  exchange_->reply({200, {}, std::string(grpc_type), status_fields(status)});
}

void WireCall::finish(const Status& status) {
  if (over_) return;
  const auto self = shared_from_this();
  on_gone_ = nullptr;
  waiting_ = nullptr;
  send_status(status);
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
  exchange_->when_queued_below(bytes, std::move(then));
}

void WireCall::on_gone(std::function<void()> then) {
  if (over_) return then();
  on_gone_ = std::move(then);
}

}  // namespace conclave::grpc
