#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/time.hpp"
#include "conclave/http_core/message.hpp"
#include "conclave/http_core/output_queue.hpp"
#include "conclave/http_core/request_parser.hpp"

namespace conclave::http {

/// The first bytes of every HTTP/2 connection.
inline constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Limits of one connection.
struct Http2Limits {
  std::uint32_t streams_max = 2'000;                    ///< open at once; further ones get REFUSED_STREAM
  std::uint32_t stream_window_bytes = 256 * 1024;       ///< unread body bytes of one stream
  std::uint32_t connection_window_bytes = 1024 * 1024;  ///< unread body bytes of all streams
  /// A ping within this interval of the last one is early. A client gets GOAWAY after too many early pings with no response in
  /// between.
  Duration ping_interval_min = seconds(1);
  std::size_t early_pings_max = 10;
  /// Rate limit for RST_STREAM from the client: the burst size, and the refill per second.
  std::size_t resets_max = 10'000;
  std::size_t resets_per_second = 1'000;
};

/// The RST_STREAM codes of RFC 9113 that the server sends.
enum class Http2Reset : std::uint32_t {
  no_error = 0x0,  ///< the response is complete; the rest of the request is not needed
  internal_error = 0x2,
  refused_stream = 0x7,  ///< the request was not processed and is safe to retry
  cancel = 0x8,
  enhance_your_calm = 0xb,  ///< the client does not read
};

/// The server side of one HTTP/2 connection, without I/O or a clock. It turns received bytes into requests, and responses into
/// bytes to send. nghttp2 handles frames, header compression and flow control; this class validates the requests.
class Http2Session {
 public:
  using StreamId = std::int32_t;

  /// Stream events. They are called from receive() and output(), and may call every method of the session except those two.
  class Listener {
   public:
    virtual ~Listener() = default;
    /// A request's headers have arrived. If `refusal` is set, they are malformed or too large, and `head` must not be trusted.
    virtual void on_request(StreamId stream, RequestHead head, std::optional<Refusal> refusal) = 0;
    /// A piece of the body has arrived. It counts against both flow-control windows until it is passed to consumed().
    virtual void on_body(StreamId stream, std::string_view piece) = 0;
    virtual void on_end(StreamId stream) = 0;
    /// Both sides have ended the stream, or one side has reset it. This is the last event of the stream.
    virtual void on_closed(StreamId stream) = 0;
    /// Part of the response body was written to the output.
    virtual void on_sent(StreamId stream) = 0;
  };

  Http2Session(const Http2Limits& limits, const ParseLimits& parse, Listener& listener);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  /// Processes received bytes, starting with the preface. `now` may lag by a few hundred milliseconds.
  void receive(std::string_view input, Instant now);
  /// Appends pending output until `to` has at least `bytes` bytes or no output is left.
  void output(std::string& to, std::size_t bytes);
  /// True if the connection should close once the last output() has been written.
  [[nodiscard]] bool over() const;
  /// The reason for an error GOAWAY, as a metric label; empty if none was sent.
  [[nodiscard]] std::string_view goaway_reason() const;

  // Responses. These methods do nothing for a closed stream.

  /// Sends the status and headers. `last` means that no body follows.
  void head(StreamId stream, int status, const Fields& fields, bool last);
  /// Sends "100 Continue".
  void send_continue(StreamId stream);
  void body(StreamId stream, std::string_view piece);
  /// These two as in OutputQueue.
  void deferred_body(StreamId stream, std::size_t bytes, NextPiece next);
  void drop_deferred(StreamId stream);
  /// Ends the body, with trailers if there are any.
  void end(StreamId stream, const Fields& trailers = {});
  void reset(StreamId stream, Http2Reset why);
  /// Response bytes that are queued for one stream.
  [[nodiscard]] std::size_t queued(StreamId stream) const;
  /// The same without deferred bytes, for one stream and for all.
  [[nodiscard]] std::size_t buffered(StreamId stream) const;
  [[nodiscard]] std::size_t buffered_total() const;

  void consumed(StreamId stream, std::size_t bytes);

  /// Sends GOAWAY for a graceful shutdown: first as a notice, then with `last` to name the last stream that was processed.
  void shut_down(bool last);
  void ping();
  /// To be called about ten times a second. grpc-go sets its flow-control window to twice the bytes that arrive between a ping and
  /// the acknowledgement. A prompt one leaves the window too small for a busy client, so that ping waits for this (decision 0322).
  void end_bandwidth_probe();
  /// The number of pings that the client has not acknowledged.
  [[nodiscard]] std::size_t pings_outstanding() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::http
