#include "http2_connection.hpp"

#include <asio/post.hpp>

namespace conclave::http {
namespace {

/// What an open call takes, with its handler and its state in the engine.
constexpr std::size_t stream_bytes = 8 * 1024;
/// The reservation of a connection covers so many, and so a crowd cannot take the room for its renewals.
constexpr std::size_t covered_streams = 4;

constexpr Duration reading_pause_max = seconds(2);
constexpr std::size_t reading_factor = 16;

}  // namespace

Http2Connection::Http2Connection(std::shared_ptr<Shared> shared, std::unique_ptr<Channel> channel, Remote remote)
    : shared_(std::move(shared)),
      channel_(std::move(channel)),
      remote_(std::move(remote)),
      session_(shared_->options.limits.http2, shared_->options.limits.parse, *this),
      last_read_(shared_->now) {}

void Http2Connection::start(std::string_view input) {
  session_.receive(input, shared_->now);
  serve_touched();
  if (shared_->stopping) stop();
  send();
  read_more();
}

void Http2Connection::read_more() {
  if (closed_) return;
  channel_->read_some({buffer_.get(), channel_->read_bytes()},
                      [self = shared_from_this()](std::error_code failed, std::size_t size) { self->on_read(failed, size); });
}

void Http2Connection::on_read(std::error_code failed, std::size_t size) {
  if (closed_) return;
  if (failed) return close();
  last_read_ = shared_->now;
  shared_->counters.bytes_in += size;
  session_.receive({buffer_.get(), size}, shared_->now);
  serve_touched();
  send_soon();
  read_more();
}

Http2Stream* Http2Connection::touch(Http2Session::StreamId id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return nullptr;
  if (found->second->touch()) touched_.push_back(found->second);
  return found->second.get();
}

void Http2Connection::on_request(Http2Session::StreamId id, RequestHead head, std::optional<Refusal> refusal) {
  // Reading cannot pause, because window updates arrive on the same connection. Reject new requests instead while the client is not
  // reading its responses. One that reads many large ones at a time may have more queued.
  const std::size_t queued_max = shared_->options.limits.queued_bytes_max;
  const bool is_reading = shared_->now - body_taken_ <= reading_pause_max;
  if (streams_.size() >= covered_streams && !shared_->memory.admits(net::ClientMemory::Demand::short_call)) {
    shared_->refused("no_memory");
    return session_.reset(id, Http2Reset::refused_stream);
  }
  if (session_.buffered_total() > (is_reading ? reading_factor * queued_max : queued_max)) {
    shared_->refused("slow_reader");
    return session_.reset(id, Http2Reset::refused_stream);
  }
  ++shared_->counters.open_replies;
  if (!refusal) ++shared_->counters.requests;
  streams_.emplace(id, std::make_shared<Http2Stream>(weak_from_this(), id, std::move(head), std::move(refusal)));
  touch(id);
}

void Http2Connection::on_body(Http2Session::StreamId id, std::string_view piece) {
  if (Http2Stream* stream = touch(id)) stream->record_body(piece);
}

void Http2Connection::on_end(Http2Session::StreamId id) {
  if (Http2Stream* stream = touch(id)) stream->record_end();
}

void Http2Connection::on_closed(Http2Session::StreamId id) {
  if (Http2Stream* stream = touch(id)) stream->record_close();
  streams_.erase(id);
}

void Http2Connection::on_sent(Http2Session::StreamId id) {
  body_taken_ = shared_->now;
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  found->second->record_sent();
  if (found->second->has_waiters()) touch(id);
}

void Http2Connection::serve_touched() {
  const auto self = shared_from_this();
  while (!touched_.empty()) {
    const auto touched = std::exchange(touched_, {});
    for (const auto& stream : touched) stream->dispatch();
  }
}

void Http2Connection::count_memory() {
  stream_memory_.set((streams_.size() - std::min(streams_.size(), covered_streams)) * stream_bytes);
  // Rounded, so that small responses do not write to a counter that all threads share.
  output_memory_.set(session_.buffered_total() / stream_bytes * stream_bytes);
}

void Http2Connection::send_soon() {
  count_memory();
  if (sending_soon_ || writing_ || closed_) return;
  sending_soon_ = true;
  asio::post(shared_->io, [self = shared_from_this()] {
    self->sending_soon_ = false;
    self->send();
  });
}

void Http2Connection::send() {
  if (writing_ || closed_) return;
  const auto self = shared_from_this();
  session_.output(out_, channel_->write_bytes());
  count_memory();
  if (!out_.empty()) {
    writing_ = true;
    wrote_ = shared_->now;
    write_some();
  } else {
    std::string().swap(out_);
    if (session_.over()) linger();
  }
  serve_touched();
}

/// Closing at once could discard data that the client has not read yet.
void Http2Connection::linger() {
  if (lingers_since_) return;
  lingers_since_ = shared_->now;
  if (!session_.goaway_reason().empty()) shared_->refused(std::string(session_.goaway_reason()));
  channel_->end_sending([self = shared_from_this()](std::error_code) {});
}

void Http2Connection::write_some() {
  channel_->write_some(std::string_view(out_).substr(written_),
                       [self = shared_from_this()](std::error_code failed, std::size_t size) { self->on_written(failed, size); });
}

void Http2Connection::on_written(std::error_code failed, std::size_t size) {
  if (closed_) return;
  if (failed) return close();
  written_ += size;
  wrote_ = shared_->now;
  shared_->counters.bytes_out += size;
  if (written_ < out_.size()) return write_some();
  out_.clear();
  written_ = 0;
  writing_ = false;
  send();
}

void Http2Connection::sweep() {
  const auto self = shared_from_this();
  if (channel_ != nullptr && shared_->refuses_revoked(*channel_, remote_)) return close();
  if (writing_ && shared_->now - wrote_ > shared_->options.limits.write_stall_max) {
    shared_->refused("slow_reader");
    return close();
  }
  if (remote_.in_reserve && shared_->now - opened_ > reserve_time_max) return close();
  if (remote_.in_reserve && shared_->now - opened_ > reserve_time_max / 4) stop();
  if (lingers_since_ && shared_->now - *lingers_since_ > shared_->options.limits.linger_max) return close();
  std::vector<std::shared_ptr<Http2Stream>> due;  // a copy, because sweep() may remove streams
  for (const auto& [id, stream] : streams_) {
    if (shared_->memory.is_short()) stream->end_if_stalled();
    if (stream->has_deadline()) due.push_back(stream);
  }
  for (const auto& stream : due) stream->sweep();
  check_keepalive();
  session_.end_bandwidth_probe();
  if (shutdown_ == Shutdown::announced) {
    session_.shut_down(true);
    shutdown_ = Shutdown::completed;
  }
  send();
}

/// Pings a silent client, which may have vanished without closing the connection.
void Http2Connection::check_keepalive() {
  const Limits& limits = shared_->options.limits;
  const Duration silent = shared_->now - last_read_;
  if (silent <= limits.ping_after) return;
  if (session_.pings_outstanding() == 0) return session_.ping();
  if (silent <= limits.ping_after + limits.ping_timeout) return;
  shared_->refused("silent");
  close();
}

void Http2Connection::stop() {
  if (shutdown_ != Shutdown::none) return;
  shutdown_ = Shutdown::announced;
  session_.shut_down(false);  // the next sweep sends the final GOAWAY
  send_soon();
}

void Http2Connection::close() {
  if (std::exchange(closed_, true)) return;
  const auto self = shared_from_this();
  channel_->close();
  shared_->remove(self);
  const auto streams = std::exchange(streams_, {});
  for (const auto& [id, stream] : streams) stream->record_close();
  for (const auto& [id, stream] : streams) stream->dispatch();
}

}  // namespace conclave::http
