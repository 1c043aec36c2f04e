#include "conclave/http_core/http2_session.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <unordered_map>
#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"
#include "http2_head.hpp"
#include "outgoing.hpp"
#include "token_bucket.hpp"

namespace conclave::http {
namespace {

/// Of the fields of a reply. The library's own default is 64 KiB, and a reply that does not fit in it would never end.
constexpr std::size_t reply_fields_bytes_max = 1024 * 1024;

/// One request and its reply.
struct Http2Exchange {
  std::optional<Http2Head> head;           // until it is complete
  std::optional<std::uint64_t> body_left;  // if the request told its length
  std::size_t unread = 0;                  // bytes of the body that count against the windows
  bool too_long = false;                   // more came than was announced: the rest is passed over
  bool request_ended = false;
  bool begun = false;
  Outgoing body;
  bool waits_for_body = false;  // the library asks again when it is told to
  bool body_ended = false;
  Fields trailers;
};

nghttp2_nv name_and_value(std::string_view name, std::string_view value) {
  // The library copies both and writes to neither.
  const auto bytes = [](std::string_view text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// Fields as the library wants them; those of a connection are left out. Valid as long as the fields are.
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
  Parts(const Http2Limits& bounds, const ParseLimits& of_heads, Listener& to)
      : limits(bounds), parse(of_heads), listener(to), resets(bounds.resets_max, bounds.resets_per_second) {}

  void open();
  [[nodiscard]] Http2Exchange* find(StreamId id) {
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : &found->second;
  }
  void send_away(std::uint32_t code, std::string_view why);
  void on_ping();
  void on_head_complete(StreamId id, Http2Exchange& stream);
  void on_request_end(StreamId id, Http2Exchange& stream);
  void go_on(StreamId id, Http2Exchange& stream);
  [[nodiscard]] ssize_t fill(StreamId id, std::span<std::uint8_t> into, std::uint32_t& flags);

  // What the library calls; `user` is the Parts.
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
  Instant pinged{};
  std::size_t early_pings = 0;
  std::size_t queued = 0;  // bytes of all bodies that wait
  std::size_t pings_open = 0;
  TokenBucket resets;
  std::string_view away;  // why the client was sent away
  bool away_told = false;
  bool broken = false;  // the library gave up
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
  nghttp2_option_set_no_http_messaging(option, 1);  // Http2Head looks at the fields
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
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

void Http2Session::Parts::send_away(std::uint32_t code, std::string_view why) {
  if (!away.empty()) return;
  away = why;
  nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session), code,
                        reinterpret_cast<const std::uint8_t*>(why.data()), why.size());
}

void Http2Session::Parts::on_ping() {
  const bool early = now - pinged < limits.ping_interval_min;
  pinged = now;
  if (early && ++early_pings > limits.early_pings_max) send_away(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
}

int Http2Session::Parts::begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) parts.streams[frame->hd.stream_id].head.emplace(parts.parse);
  return 0;
}

int Http2Session::Parts::header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                                const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
  Http2Exchange* const stream = static_cast<Parts*>(user)->find(frame->hd.stream_id);
  // Fields after a body are passed over.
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
  if (!parts.away.empty()) return 0;  // whatever came in the same piece is as late as what comes after it
  if (frame->hd.type == NGHTTP2_PING) {
    if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
      parts.on_ping();
    } else if (parts.pings_open > 0) {
      --parts.pings_open;
    }
    return 0;
  }
  if (frame->hd.type == NGHTTP2_RST_STREAM && !parts.resets.take(parts.now)) {
    parts.send_away(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_resets");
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
  if (!parts.away.empty() || stream->too_long) return 0;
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
  // What nobody has read must not count against the window of the others for ever.
  if (stream->unread > 0) nghttp2_session_consume_connection(parts.session, stream->unread);
  parts.queued -= stream->body.size();
  const bool was_told = !stream->head;
  parts.streams.erase(id);
  if (was_told) parts.listener.on_closed(id);
  return 0;
}

int Http2Session::Parts::frame_sent(nghttp2_session*, const nghttp2_frame* frame, void* user) {
  auto& parts = *static_cast<Parts*>(user);
  if (frame->hd.type == NGHTTP2_GOAWAY && !parts.away.empty()) parts.away_told = true;
  if (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) parts.early_pings = 0;
  return 0;
}

ssize_t Http2Session::Parts::fill(StreamId id, std::span<std::uint8_t> into, std::uint32_t& flags) {
  Http2Exchange* const stream = find(id);
  if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const std::size_t size = stream->body.take(into);
  queued -= size;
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

void Http2Session::Parts::go_on(StreamId id, Http2Exchange& stream) {
  if (std::exchange(stream.waits_for_body, false)) nghttp2_session_resume_data(session, id);
}

Http2Session::Http2Session(const Http2Limits& limits, const ParseLimits& parse, Listener& listener)
    : parts_(std::make_unique<Parts>(limits, parse, listener)) {
  parts_->open();
}

Http2Session::~Http2Session() { nghttp2_session_del(parts_->session); }

void Http2Session::receive(std::string_view input, Instant now) {
  parts_->now = now;
  if (parts_->broken || !parts_->away.empty()) return;
  const ssize_t taken =
      nghttp2_session_mem_recv(parts_->session, reinterpret_cast<const std::uint8_t*>(input.data()), input.size());
  if (taken < 0) parts_->broken = true;
}

void Http2Session::output(std::string& to, std::size_t bytes) {
  while (to.size() < bytes && !parts_->away_told) {
    const std::uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(parts_->session, &frame);
    if (size < 0) parts_->broken = true;
    if (size <= 0) return;
    to.append(reinterpret_cast<const char*>(frame), static_cast<std::size_t>(size));
  }
}

bool Http2Session::over() const {
  if (parts_->broken || parts_->away_told) return true;
  return nghttp2_session_want_read(parts_->session) == 0 && nghttp2_session_want_write(parts_->session) == 0;
}

std::string_view Http2Session::sent_away() const { return parts_->away; }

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

void Http2Session::please_continue(StreamId id) {
  const auto pairs = as_pairs({}, "100");
  if (const Http2Exchange* stream = parts_->find(id); stream == nullptr || stream->begun) return;
  nghttp2_submit_headers(parts_->session, NGHTTP2_FLAG_NONE, id, nullptr, pairs.data(), pairs.size(), nullptr);
}

void Http2Session::body(StreamId id, std::string_view piece) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || stream->body_ended || piece.empty()) return;
  stream->body.add(piece);
  parts_->queued += piece.size();
  parts_->go_on(id, *stream);
}

void Http2Session::end(StreamId id, const Fields& trailers) {
  Http2Exchange* const stream = parts_->find(id);
  if (stream == nullptr || std::exchange(stream->body_ended, true)) return;
  stream->trailers = trailers;
  parts_->go_on(id, *stream);
}

void Http2Session::reset(StreamId id, Http2Reset why) {
  if (parts_->find(id) == nullptr) return;
  nghttp2_submit_rst_stream(parts_->session, NGHTTP2_FLAG_NONE, id, static_cast<std::uint32_t>(why));
}

std::size_t Http2Session::queued(StreamId id) const {
  const Http2Exchange* const stream = parts_->find(id);
  return stream == nullptr ? 0 : stream->body.size();
}

std::size_t Http2Session::queued_in_all() const { return parts_->queued; }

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
  ++parts_->pings_open;
  nghttp2_submit_ping(parts_->session, NGHTTP2_FLAG_NONE, nullptr);
}

std::size_t Http2Session::pings_open() const { return parts_->pings_open; }

}  // namespace conclave::http
