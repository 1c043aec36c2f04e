#include "conclave/http_core/http2_session.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"
#include "http2_head.hpp"

namespace conclave::http {
namespace {

/// Limit for a response's headers. nghttp2's default is 64 KiB, and a larger response would never complete.
constexpr std::size_t reply_fields_bytes_max = 1024 * 1024;

/// A DATA frame is cut to what is left of the output that the connection asks for, but not to less than this.
constexpr std::size_t data_frame_bytes_min = 1024;
constexpr std::size_t frame_head_bytes = 9;

/// The payload of the pings with which grpc-go measures a connection.
constexpr std::array<std::uint8_t, 8> bandwidth_probe{2, 4, 16, 16, 9, 14, 7, 7};

/// A rate limiter that allows a burst, and a fixed number of events per second after that.
class TokenBucket {
 public:
  TokenBucket(std::size_t burst, std::size_t per_second)
      : burst_(static_cast<double>(burst)), per_second_(static_cast<double>(per_second)), left_(burst_) {}

  /// Returns false if the event exceeds the limit.
  [[nodiscard]] bool take(Instant now) {
    const double passed = std::chrono::duration<double>(now - filled_).count();
    filled_ = now;
    left_ = std::min(burst_, left_ + passed * per_second_);
    if (left_ < 1) return false;
    left_ -= 1;
    return true;
  }

 private:
  double burst_;
  double per_second_;
  double left_;
  Instant filled_{};
};

/// One request and its response.
struct Http2Exchange {
  std::optional<Http2Head> head;           // until the headers are complete
  std::optional<std::uint64_t> body_left;  // set if the request has a Content-Length
  std::size_t unread = 0;                  // bytes of the body that count against the windows
  bool too_long = false;                   // the body exceeds its Content-Length; the rest is ignored
  bool request_ended = false;
  bool begun = false;
  OutputQueue body;
  bool waits_for_body = false;  // nghttp2 has deferred the body until resume_body()
  bool body_ended = false;
  Fields trailers;
};

nghttp2_nv name_and_value(std::string_view name, std::string_view value) {
  // The library copies both and writes to neither.
  const auto bytes = [](std::string_view text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// Converts fields for nghttp2, without the Connection header. The result points into `fields`.
std::vector<nghttp2_nv> as_pairs(const Fields& fields, std::string_view status = {}) {
  std::vector<nghttp2_nv> pairs;
  pairs.reserve(fields.size() + 1);
  if (!status.empty()) pairs.push_back(name_and_value(":status", status));
  for (const Field& field : fields.all()) {
    if (!same_text(field.name, "connection")) pairs.push_back(name_and_value(field.name, field.value));
  }
  return pairs;
}

}  // namespace

struct Http2Session::Parts {
  Parts(const Http2Limits& bounds, const ParseLimits& parse_limits, Listener& to)
      : limits(bounds), parse(parse_limits), listener(to), resets(bounds.resets_max, bounds.resets_per_second) {}

  void open();
  [[nodiscard]] Http2Exchange* find(StreamId id) {
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : &found->second;
  }
  void send_goaway(std::uint32_t code, std::string_view why);
  [[nodiscard]] bool on_ping(const nghttp2_ping& ping);
  void on_head_complete(StreamId id, Http2Exchange& stream);
  void on_request_end(StreamId id, Http2Exchange& stream);
  void resume_body(StreamId id, Http2Exchange& stream);
  [[nodiscard]] ssize_t fill(StreamId id, std::span<std::uint8_t> into, std::uint32_t& flags);

  // Callbacks of nghttp2; `user` points to the Parts.
  static int begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user);
  static int header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                    const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user);
  static int frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user);
  static int data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes, std::size_t size, void* user);
  static int stream_closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* user);
  static int frame_sent(nghttp2_session*, const nghttp2_frame* frame, void* user);
  static ssize_t read_body(nghttp2_session*, std::int32_t id, std::uint8_t* into, std::size_t size, std::uint32_t* flags,
                           nghttp2_data_source*, void* user);

  Http2Limits limits;
  ParseLimits parse;
  Listener& listener;
  nghttp2_session* session = nullptr;
  std::unordered_map<StreamId, Http2Exchange> streams;
  Instant now{};
  Instant last_ping{};
  std::size_t early_pings = 0;
  bool has_bandwidth_probe = false;  // that is not acknowledged yet
  std::size_t buffered = 0;          // the memory of the responses of all streams
  std::size_t data_bytes_max = 0;    // of the next DATA frame
  std::size_t pings_outstanding = 0;
  TokenBucket resets;
  std::string_view goaway_reason;  // empty until an error GOAWAY is submitted
  bool goaway_sent = false;
  bool goaway_received = false;
  bool broken = false;  // nghttp2 reported a fatal error
};

void Http2Session::Parts::open() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* option = nullptr;
  bool made = nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0;
  CONCLAVE_ASSERT(made);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, begin_headers);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, header);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, frame_received);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, stream_closed);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, frame_sent);
  nghttp2_option_set_no_http_messaging(option, 1);  // Http2Head validates the fields
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_auto_ping_ack(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // The library's own limit is lower than Http2Limits::resets_max, and ends the connection without a reason.
  nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
  nghttp2_option_set_max_send_header_block_length(option, reply_fields_bytes_max);
  made = nghttp2_session_server_new2(&session, callbacks, this, option) == 0;
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  CONCLAVE_ASSERT(made);
  const std::array<nghttp2_settings_entry, 3> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits.streams_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(parse.head_bytes_max)},
  }};
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, static_cast<std::int32_t>(limits.connection_window_bytes));
}

void Http2Session::Parts::send_goaway(std::uint32_t code, std::string_view why) {
  if (!goaway_reason.empty()) return;
  goaway_reason = why;
  nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session), code,
                        reinterpret_cast<const std::uint8_t*>(why.data()), why.size());
}

/// False: the client does not read the acknowledgements.
bool Http2Session::Parts::on_ping(const nghttp2_ping& ping) {
  const bool early = now - last_ping < limits.ping_interval_min;
  last_ping = now;
  if (early && ++early_pings > limits.early_pings_max) send_goaway(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
  if (std::ranges::equal(ping.opaque_data, bandwidth_probe) && !std::exchange(has_bandwidth_probe, true)) return true;
  return nghttp2_submit_ping(session, NGHTTP2_FLAG_ACK, ping.opaque_data) == 0;
}

int Http2Session::Parts::begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
  // After the client's GOAWAY nghttp2 stops reading once no stream is open, but only between two reads. Whether a later request is
  // served must not depend on that.
  if (parts.goaway_received) {
    nghttp2_submit_rst_stream(parts.session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
    return 0;
  }
  parts.streams[frame->hd.stream_id].head.emplace(parts.parse);
  return 0;
}

int Http2Session::Parts::header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                                const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
  Http2Exchange* const stream = static_cast<Parts*>(user)->find(frame->hd.stream_id);
  // Request trailers are ignored.
  if (stream == nullptr || !stream->head) return 0;
  stream->head->add({reinterpret_cast<const char*>(name), name_size}, {reinterpret_cast<const char*>(value), value_size});
  return 0;
}

void Http2Session::Parts::on_head_complete(StreamId id, Http2Exchange& stream) {
  RequestHead head = stream.head->take();
  std::optional<Refusal> refusal = stream.head->refusal();
  stream.head.reset();
  if (!refusal) stream.body_left = head.content_length;
  listener.on_request(id, std::move(head), std::move(refusal));
}

void Http2Session::Parts::on_request_end(StreamId id, Http2Exchange& stream) {
  if (stream.too_long) return;
  if (stream.body_left.value_or(0) != 0) {
    nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  stream.request_ended = true;
  listener.on_end(id);
}

int Http2Session::Parts::frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  if (!parts.goaway_reason.empty()) return 0;  // ignore the frames that follow in the same read
  if (frame->hd.type == NGHTTP2_GOAWAY) parts.goaway_received = true;
  if (frame->hd.type == NGHTTP2_PING) {
    if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
      if (!parts.on_ping(frame->ping)) return NGHTTP2_ERR_CALLBACK_FAILURE;
    } else if (parts.pings_outstanding > 0) {
      --parts.pings_outstanding;
    }
    return 0;
  }
  if (frame->hd.type == NGHTTP2_RST_STREAM && !parts.resets.take(parts.now)) {
    parts.send_goaway(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_resets");
    return 0;
  }
  if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
  Http2Exchange* const stream = parts.find(frame->hd.stream_id);
  if (stream == nullptr) return 0;
  if (stream->head) parts.on_head_complete(frame->hd.stream_id, *stream);
  if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) parts.on_request_end(frame->hd.stream_id, *stream);
  return 0;
}

int Http2Session::Parts::data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes, std::size_t size,
                              void* user) {
  auto& parts = *static_cast<Parts*>(user);
  Http2Exchange* const stream = parts.find(id);
  if (stream == nullptr) return 0;
  stream->unread += size;
  if (!parts.goaway_reason.empty() || stream->too_long) return 0;
  const std::size_t announced = stream->body_left ? std::min<std::size_t>(*stream->body_left, size) : size;
  if (stream->body_left) *stream->body_left -= announced;
  if (announced > 0) parts.listener.on_body(id, {reinterpret_cast<const char*>(bytes), announced});
  if (announced == size) return 0;
  stream->too_long = true;
  nghttp2_submit_rst_stream(parts.session, NGHTTP2_FLAG_NONE, id, NGHTTP2_PROTOCOL_ERROR);
  return 0;
}

int Http2Session::Parts::stream_closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  Http2Exchange* const stream = parts.find(id);
  if (stream == nullptr) return 0;
  // Return unread bytes to the connection's window, or other streams would lose them for good.
  if (stream->unread > 0) nghttp2_session_consume_connection(parts.session, stream->unread);
  parts.buffered -= stream->body.held();
  const bool was_announced = !stream->head;
  parts.streams.erase(id);
  if (was_announced) parts.listener.on_closed(id);
  return 0;
}

int Http2Session::Parts::frame_sent(nghttp2_session*, const nghttp2_frame* frame, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  if (frame->hd.type == NGHTTP2_GOAWAY && !parts.goaway_reason.empty()) parts.goaway_sent = true;
  if (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) parts.early_pings = 0;
  return 0;
}

ssize_t Http2Session::Parts::fill(StreamId id, std::span<std::uint8_t> into, std::uint32_t& flags) {
  Http2Exchange* const stream = find(id);
  if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  buffered -= stream->body.held();
  const std::size_t size = stream->body.take({reinterpret_cast<char*>(into.data()), std::min(into.size(), data_bytes_max)});
  buffered += stream->body.held();
  if (size > 0) listener.on_sent(id);
  if (stream->body.size() == 0 && stream->body_ended) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream->trailers.size() > 0) {
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const auto pairs = as_pairs(stream->trailers);
      nghttp2_submit_trailer(session, id, pairs.data(), pairs.size());
    }
  } else if (size == 0) {
    stream->waits_for_body = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(size);
}

ssize_t Http2Session::Parts::read_body(nghttp2_session*, std::int32_t id, std::uint8_t* into, std::size_t size,
                                       std::uint32_t* flags, nghttp2_data_source*, void* user) {
  return static_cast<Parts*>(user)->fill(id, {into, size}, *flags);
}

void Http2Session::Parts::resume_body(StreamId id, Http2Exchange& stream) {
  if (std::exchange(stream.waits_for_body, false)) nghttp2_session_resume_data(session, id);
}

Http2Session::Http2Session(const Http2Limits& limits, const ParseLimits& parse, Listener& listener)
    : parts_(std::make_unique<Parts>(limits, parse, listener)) {
  parts_->open();
}

Http2Session::~Http2Session() { nghttp2_session_del(parts_->session); }

void Http2Session::receive(std::string_view input, Instant now) {
  parts_->now = now;
  if (parts_->broken || !parts_->goaway_reason.empty()) return;
  const ssize_t taken =
      nghttp2_session_mem_recv(parts_->session, reinterpret_cast<const std::uint8_t*>(input.data()), input.size());
  if (taken < 0) parts_->broken = true;
}

void Http2Session::output(std::string& to, std::size_t bytes) {
  while (to.size() < bytes && !parts_->goaway_sent) {
    parts_->data_bytes_max = std::max(bytes - to.size(), data_frame_bytes_min) - frame_head_bytes;
    const std::uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(parts_->session, &frame);
    if (size < 0) parts_->broken = true;
    if (size <= 0) return;
    to.append(reinterpret_cast<const char*>(frame), static_cast<std::size_t>(size));
  }
}

bool Http2Session::over() const {
  if (parts_->broken || parts_->goaway_sent) return true;
  return nghttp2_session_want_read(parts_->session) == 0 && nghttp2_session_want_write(parts_->session) == 0;
}

std::string_view Http2Session::goaway_reason() const { return parts_->goaway_reason; }

void Http2Session::head(StreamId id, int status, const Fields& fields, bool last) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || stream->begun) return;
  stream->begun = true;
  const std::string number = std::to_string(status);
  const auto pairs = as_pairs(fields, number);
  nghttp2_data_provider provider{};
  provider.read_callback = Parts::read_body;
  nghttp2_submit_response(parts_->session, id, pairs.data(), pairs.size(), last ? nullptr : &provider);
}

void Http2Session::send_continue(StreamId id) {
  const auto pairs = as_pairs({}, "100");
  if (const Http2Exchange* stream = parts_->find(id); stream == nullptr || stream->begun) return;
  nghttp2_submit_headers(parts_->session, NGHTTP2_FLAG_NONE, id, nullptr, pairs.data(), pairs.size(), nullptr);
}

void Http2Session::body(StreamId id, std::string_view piece) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || stream->body_ended || piece.empty()) return;
  stream->body.add(piece);
  parts_->buffered += piece.size();
  parts_->resume_body(id, *stream);
}

void Http2Session::deferred_body(StreamId id, std::size_t bytes, NextPiece next) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || stream->body_ended) return;
  stream->body.add_deferred(bytes, std::move(next));
  parts_->resume_body(id, *stream);
}

void Http2Session::drop_deferred(StreamId id) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr) return;
  parts_->buffered -= stream->body.held();
  stream->body.drop_deferred();
  parts_->buffered += stream->body.held();
}

void Http2Session::end(StreamId id, const Fields& trailers) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || std::exchange(stream->body_ended, true)) return;
  stream->trailers = trailers;
  parts_->resume_body(id, *stream);
}

void Http2Session::reset(StreamId id, Http2Reset why) {
  if (parts_->find(id) == nullptr) return;
  nghttp2_submit_rst_stream(parts_->session, NGHTTP2_FLAG_NONE, id, static_cast<std::uint32_t>(why));
}

std::size_t Http2Session::queued(StreamId id) const {
  const Http2Exchange* const stream = parts_->find(id);
  return stream == nullptr ? 0 : stream->body.size();
}

std::size_t Http2Session::buffered(StreamId id) const {
  const Http2Exchange* const stream = parts_->find(id);
  return stream == nullptr ? 0 : stream->body.buffered();
}

std::size_t Http2Session::buffered_total() const { return parts_->buffered; }

void Http2Session::consumed(StreamId id, std::size_t bytes) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr) return;
  const std::size_t credit = std::min(bytes, stream->unread);
  stream->unread -= credit;
  nghttp2_session_consume(parts_->session, id, credit);
}

void Http2Session::shut_down(bool last) {
  if (!last) {
    nghttp2_submit_shutdown_notice(parts_->session);
    return;
  }
  nghttp2_submit_goaway(parts_->session, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(parts_->session),
                        NGHTTP2_NO_ERROR, nullptr, 0);
}

void Http2Session::ping() {
  ++parts_->pings_outstanding;
  nghttp2_submit_ping(parts_->session, NGHTTP2_FLAG_NONE, nullptr);
}

void Http2Session::end_bandwidth_probe() {
  if (std::exchange(parts_->has_bandwidth_probe, false))
    nghttp2_submit_ping(parts_->session, NGHTTP2_FLAG_ACK, bandwidth_probe.data());
}

std::size_t Http2Session::pings_outstanding() const { return parts_->pings_outstanding; }

}  // namespace conclave::http
