#include "wire_call.hpp"

#include <algorithm>
#include <utility>

namespace conclave::grpc {
namespace {

constexpr std::string_view grpc_type = "application/grpc";

constexpr Duration stall_check_interval = milliseconds(100);
constexpr Duration stall_max = seconds(30);
constexpr Duration deadline_grace = seconds(2);
const Status not_reading{Code::resource_exhausted, "the client is not reading its responses"};
/// In etcd's words, by which clients know that the request had no effect.
const Status no_memory{Code::resource_exhausted, "etcdserver: too many requests"};

http::Fields status_fields(const Status& status) {
  return {{"grpc-status", std::to_string(static_cast<int>(status.code))}, {"grpc-message", encode_text(status.text)}};
}

std::string encoding_of(const http::Request& request) { return std::string(request.head.fields.get("grpc-encoding")); }

}  // namespace

WireCall::WireCall(http::ExchangePtr exchange, MethodCounters& counters, Deadlines& deadlines, const Limits& limits)
    : exchange_(std::move(exchange)),
      counters_(counters),
      deadlines_(deadlines),
      memory_(net::ClientMemory::or_unlimited(limits.memory)),
      reader_(limits.message_bytes_max, encoding_of(exchange_->request())) {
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
    request_memory_.set(0);
    ++counters_.messages_in;
    counters_.bytes_in += message->size();
    return std::exchange(waiting_, nullptr)(std::move(message));
  }
  if (reader_.refusal()) return abort(*reader_.refusal());
  if (!memory_.keep_request(request_memory_, reader_.buffered())) return abort(no_memory);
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
  written_ += prefix.size() + message_bytes;
  return exchange_->write({prefix.data(), prefix.size()});
}

bool WireCall::write(std::string message) {
  if (over_ || replied_) return false;
  const bool taken = write_prefix(message.size()) && exchange_->write(message);
  taken ? count_sent(message.size()) : abort(not_reading);
  return taken;
}

bool WireCall::write_in_pieces(std::size_t bytes, NextPiece next) {
  if (over_ || replied_) return false;
  if (!write_prefix(bytes) || !exchange_->write_deferred(bytes, std::move(next))) {
    abort(not_reading);
    return false;
  }
  count_sent(bytes);
  deferred_end_ = written_;
  return true;
}

void WireCall::reply_in_pieces(std::size_t bytes, NextPiece next) {
  if (write_in_pieces(bytes, std::move(next))) finish({});
}

void WireCall::Stall::deadline_passed() {
  handle.reset();
  call.check_progress();
}

void WireCall::check_progress() {
  const std::size_t taken = taken_bytes();
  stall_.lasted = std::exchange(stall_.taken_bytes, taken) == taken ? stall_.lasted + stall_check_interval : Duration();
  if (stall_.lasted >= stall_max || (stall_.lasted != Duration() && memory_.has_outgrown(stall_.resident_before)))
    return abort(not_reading);
  stall_.handle = deadlines_.add(stall_check_interval, stall_);
}

std::size_t WireCall::queued_bytes() const { return over_ ? 0 : exchange_->queued_bytes(); }

void WireCall::reply(std::string_view message) {
  if (over_ || replied_) return;
  const auto self = shared_from_this();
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
  if (const auto handle = std::exchange(stall_.handle, std::nullopt)) deadlines_.remove(*handle);
  if (const auto handle = std::exchange(deadline_, std::nullopt)) deadlines_.remove(*handle);
  ++counters_.handled[static_cast<std::size_t>(code)];
  counters_.handling.observe(std::chrono::steady_clock::now() - started_);
}

void WireCall::send_status(const Status& status) {
  // A status after a part of a message looks like a broken server. But a client that has stopped reading gets no reset: etcd's Go
  // client resumes its watches after INTERNAL, and gives them up after CANCELLED.
  const bool is_cut = is_within_message();
  count_end(status.code);
  if (is_cut) exchange_->drop_deferred();
  if (is_cut && status.code != not_reading.code) return exchange_->abort();
  if (exchange_->begun()) return exchange_->finish({}, status_fields(status));
  // A call without response messages ends with a single header block ("Trailers-Only" in gRPC's specification).
  exchange_->reply({200, {}, std::string(grpc_type), status_fields(status)});
}

void WireCall::finish(const Status& status) {
  if (over_ || replied_) return;
  const auto self = std::static_pointer_cast<WireCall>(shared_from_this());
  on_gone_ = nullptr;
  waiting_ = nullptr;
  // An error follows what is queued, however long that takes: it tells the client whether to resume.
  if (status.code != Code::ok) deferred_end_ = 0;
  if (!is_within_message()) return send_status(status);
  replied_ = true;
  stall_.resident_before = memory_.resident();
  stall_.handle = deadlines_.add(stall_check_interval, stall_);
  // The exchange keeps the call alive until then, so that its deadlines still apply.
  exchange_->when_queued_below(1, [self, status] {
    if (!self->over_) self->send_status(status);
  });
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
