#include "connection.hpp"

#include <algorithm>
#include <asio/error.hpp>
#include <exception>

#include "conclave/http_core/http2_session.hpp"
#include "conclave/net/accepted_connection.hpp"
#include "http2_connection.hpp"
#include "unix_listener.hpp"

namespace conclave::http {

namespace {

/// A client that has just connected is about to ask: a server that stops still answers it.
constexpr Duration first_request_patience = seconds(1);

/// A native frame begins with its length in four bytes, little-endian, and the first frame is far shorter than 64 KiB. So its third
/// and fourth bytes are zero, which they never are in HTTP.
constexpr std::size_t native_length_bytes = 4;
bool may_be_native(std::string_view input) {
  return input.substr(0, native_length_bytes).find_first_not_of('\0', 2) == std::string_view::npos;
}

}  // namespace

Connection::Connection(std::shared_ptr<Shared> shared, std::unique_ptr<Channel> channel)
    : shared_(std::move(shared)),
      channel_(std::move(channel)),
      parser_(shared_->options.limits.parse),
      since_(shared_->now) {
  if (is_unix_socket(channel_->socket().native_handle())) {
    remote_ = {"unix", 0, channel_->is_tls(), {}};
    return;
  }
  std::error_code failed;
  const auto endpoint = channel_->socket().remote_endpoint(failed);
  if (!failed) remote_ = {endpoint.address().to_string(), endpoint.port(), channel_->is_tls(), {}};
}

void Connection::start(bool in_reserve) {
  remote_.in_reserve = in_reserve;
  channel_->handshake([self = shared_from_this()](std::error_code failed) {
    if (self->phase_ != Phase::handshake) return;
    if (failed) {
      self->shared_->refused("tls_failed");
      self->shared_->log.info("HTTP client refused", {{"from", self->remote_.address}, {"why", "TLS: " + self->channel_->why_refused(failed)}});
      return self->close();
    }
    self->remote_.common_name = self->channel_->common_name();
    self->phase_ = Phase::head;
    self->since_ = self->shared_->now;
    if (self->channel_->chose_http2()) return self->speak_http2();
    self->pump();
  });
}

void Connection::speak_http2() {
  // Without a word, because gRPC's clients back off only if they get no SETTINGS.
  if (remote_.in_reserve && *shared_->beyond_limit > (shared_->options.limits.reserve_max + 1) / 2) {
    shared_->refused("too_many_connections");
    return close();
  }
  const auto self = shared_from_this();
  phase_ = Phase::closed;
  const auto next = std::make_shared<Http2Connection>(shared_, std::move(channel_), std::move(remote_));
  shared_->connections.erase(self);
  shared_->connections.insert(next);
  next->start(input_);
}

void Connection::speak_native() {
  auto connection = std::make_shared<net::AcceptedConnection>();
  std::error_code failed;
  connection->descriptor = channel_->socket().release(failed);
  connection->ssl = channel_->release_tls();
  connection->input = std::exchange(input_, {});
  close();
  channel_.reset();
  if (!failed) shared_->options.take_native(std::move(connection));
}

bool Connection::speaks_http1() {
  if (is_http1_) return true;
  if (shared_->options.take_native && may_be_native(input_)) {
    if (input_.size() >= native_length_bytes) speak_native();
    return false;
  }
  const std::size_t seen = std::min(input_.size(), http2_preface.size());
  is_http1_ = !shared_->options.http2 || input_.compare(0, seen, http2_preface, 0, seen) != 0;
  if (is_http1_) return true;
  if (seen == http2_preface.size()) speak_http2();
  return false;
}

void Connection::read_more() {
  if (reading_ || input_ended_ || phase_ == Phase::closed || phase_ == Phase::handshake) return;
  if (input_.size() >= shared_->options.limits.input_bytes_max) return;
  reading_ = true;
  channel_->read_some({buffer_.get(), channel_->read_bytes()},
                      [self = shared_from_this()](std::error_code failed, std::size_t size) { self->on_read(failed, size); });
}

void Connection::on_read(std::error_code failed, std::size_t size) {
  reading_ = false;
  if (phase_ == Phase::closed) return;
  if (failed) return on_end_of_input(failed);
  shared_->counters.bytes_in += size;
  if (!is_http1_ && input_.empty()) since_ = shared_->now;
  input_.append(buffer_.get(), size);
  pump();
}

void Connection::on_end_of_input(std::error_code why) {
  input_ended_ = true;
  keep_alive_ = false;
  const auto self = shared_from_this();
  const auto exchange = exchange_.lock();
  if (phase_ == Phase::serving) {
    // Whoever ended only its own half still reads the reply.
    if (!request_ended_) body_failed({400, "cut_body", "the request ended before its body was complete"});
    if (exchange != nullptr && !reply_ended_) notify_gone(*exchange);
    if (why == asio::error::connection_reset || why == asio::error::broken_pipe) return close();
    return pump();
  }
  if (phase_ == Phase::closing) return;
  if (phase_ == Phase::head && in_request()) shared_->refused("cut_head");
  close();
}

void Connection::pump() {
  if (pumping_) return;
  pumping_ = true;
  const auto self = shared_from_this();
  while (advance()) {
  }
  pumping_ = false;
  read_more();
}

bool Connection::advance() {
  switch (phase_) {
    case Phase::head: return advance_head();
    case Phase::serving: return advance_body() || end_exchange();
    case Phase::closing:
      if (queued_bytes() == 0) linger();
      return false;
    case Phase::lingering:
      discarded_ += input_.size();
      input_.clear();
      if (discarded_ > shared_->options.limits.discarded_bytes_max) close();
      return false;
    case Phase::handshake:
    case Phase::closed: return false;
  }
  return false;
}

bool Connection::advance_head() {
  if (input_.empty() || !speaks_http1()) return false;
  const bool was_in_request = parser_.in_request();
  const RequestParser::Step step = parser_.step(input_);
  input_.erase(0, step.consumed);
  if (!was_in_request) since_ = shared_->now;
  if (step.event == RequestParser::Event::failed) {
    refuse_request(parser_.refusal());
    return true;
  }
  if (step.event != RequestParser::Event::head) return false;
  begin_exchange();
  return true;
}

void Connection::refuse_request(const Refusal& refusal) {
  shared_->refused(refusal.kind);
  keep_alive_ = false;
  head_only_ = false;
  phase_ = Phase::closing;
  send_refusal(refusal, {});
}

void Connection::turn_away(const Refusal& refusal) {
  shared_->refused(refusal.kind);
  keep_alive_ = false;
  phase_ = Phase::closing;
  send_refusal(refusal, {});
}

void Connection::begin_exchange() {
  Request request{parser_.take_head(), {}, remote_};
  const RequestHead& head = request.head;
  phase_ = Phase::serving;
  ++shared_->counters.requests;
  ++shared_->counters.open_replies;
  head_only_ = head.method == "HEAD";
  minor_version_ = head.minor_version;
  length_left_ = head.chunked ? std::nullopt : std::optional<std::uint64_t>(head.content_length.value_or(0));
  expects_continue_ = head.expects_continue && head.has_body();
  keep_alive_ =
      head.keep_alive && !remote_.in_reserve && !shared_->stopping &&
      !input_ended_ && ++requests_ < shared_->options.limits.pipelined_requests_max;
  request_ended_ = begun_ = reply_ended_ = reads_whole_ = false;
  framing_ = Framing::length;
  body_.clear();
  body_error_.reset();
  discarded_ = 0;
  since_ = body_since_ = shared_->now;

  const auto exchange = std::make_shared<Exchange>(weak_from_this(), std::move(request));
  present_ = exchange.get();
  exchange_ = exchange;
  // A short request is complete before its handler runs, so that whatever the handler does, the connection can go on.
  while (advance_body()) {
  }
  if (reply_ended_) return;
  try {
    shared_->dispatch(exchange);
  } catch (const std::exception& thrown) {
    shared_->log.error("an HTTP handler failed", {{"path", exchange->request().head.path}, {"why", thrown.what()}});
    exchange->refuse({500, "internal", "internal error: the request handler failed"});
  }
}

bool Connection::end_exchange() {
  if (phase_ != Phase::serving || !reply_ended_ || queued_bytes() > 0) return false;
  if (!keep_alive_) {
    phase_ = Phase::closing;
    return true;
  }
  if (!request_ended_) return false;
  present_ = nullptr;
  if (input_.empty() && input_.capacity() > channel_->read_bytes()) std::string().swap(input_);
  phase_ = Phase::head;
  since_ = shared_->now;
  if (shared_->stopping) {
    close();
    return false;
  }
  return true;
}

void Connection::linger() {
  phase_ = Phase::lingering;
  since_ = shared_->now;
  discarded_ = 0;
  input_.clear();
  if (input_ended_) return close();
  // The end of the other side's input comes next; the reader sees it, or the deadline.
  channel_->end_sending([self = shared_from_this()](std::error_code) {});
}

void Connection::sweep() {
  const auto self = shared_from_this();
  if (channel_ != nullptr && shared_->refuses_revoked(*channel_, remote_)) return close();
  const Limits& limits = shared_->options.limits;
  const auto passed = [this](Instant from, Duration most) { return shared_->now - from > most; };
  if (queued_bytes() > 0 && passed(wrote_, limits.write_stall_max)) {
    shared_->refused("slow_reader");
    return close();
  }
  if ((shared_->stopping && is_idle()) || (remote_.in_reserve && passed(since_, reserve_time_max))) return close();
  switch (phase_) {
    case Phase::handshake:
      if (!passed(since_, limits.handshake_deadline)) return;
      shared_->refused("handshake_timeout");
      return close();
    case Phase::head:
      if (in_request() && passed(since_, limits.head_deadline)) {
        refuse_request({408, "head_timeout", "timed out waiting for the request headers"});
        return pump();
      }
      if (in_request() || !passed(since_, limits.idle_max)) return;
      shared_->refused("idle");
      return close();
    case Phase::serving:
      if (body_waits() && passed(body_since_, limits.body_deadline)) {
        body_failed({408, "body_timeout", "timed out waiting for the request body"});
        pump();
      }
      return;
    case Phase::lingering:
      if (passed(since_, limits.linger_max)) close();
      return;
    case Phase::closing:
    case Phase::closed: return;
  }
}

bool Connection::is_idle() const {
  if (phase_ != Phase::handshake && (phase_ != Phase::head || in_request())) return false;
  return requests_ > 0 || shared_->now - since_ > first_request_patience;
}

void Connection::stop() {
  keep_alive_ = false;
  if (is_idle()) close();
}

void Connection::close() {
  if (phase_ == Phase::closed) return;
  const auto self = shared_from_this();
  if (phase_ == Phase::serving && !reply_ended_) --shared_->counters.open_replies;
  phase_ = Phase::closed;
  present_ = nullptr;
  channel_->close();
  out_ = {};
  shared_->remove(self);
  if (auto reader = std::exchange(reader_, nullptr)) reader(fail(Errc::connection_lost, "the client disconnected"));
  if (const auto exchange = exchange_.lock()) notify_gone(*exchange);
  wake_waiters();
}

}  // namespace conclave::http
