#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/time.hpp"
#include "conclave/http_core/message.hpp"
#include "conclave/http_core/request_parser.hpp"

namespace conclave::http {

/// The first bytes of every HTTP/2 connection.
inline constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Bounds of one connection.
struct Http2Limits {
  std::uint32_t streams_max = 2'000;                    ///< open at once; clients wait, or are told REFUSED_STREAM
  std::uint32_t stream_window_bytes = 256 * 1024;       ///< of a body that nobody has read
  std::uint32_t connection_window_bytes = 1024 * 1024;  ///< of all bodies together
  /// A client that pings more often, without anything sent to it in between, is sent away after so many of them.
  Duration ping_interval_min = seconds(1);
  std::size_t early_pings_max = 10;
  /// Streams that a client may take back at once, and in each second after that.
  std::size_t resets_max = 10'000;
  std::size_t resets_per_second = 1'000;
};

/// Why a stream ends before its reply did: some codes of RFC 9113.
enum class Http2Reset : std::uint32_t {
  no_error = 0x0,  ///< the reply is complete, and the rest of the request of no interest
  internal_error = 0x2,
  refused_stream = 0x7,  ///< nobody has looked at the request: it may be made again
  cancel = 0x8,
  enhance_your_calm = 0xb,  ///< the client does not read
};

/// The server's side of one HTTP/2 connection, without I/O or clock: bytes come in and requests come out, replies go in and bytes
/// come out. A stream carries one request and its reply. Frames, compression and windows are the nghttp2 library's work; what a
/// request may look like is decided here.
class Http2Session {
 public:
  using StreamId = std::int32_t;

  /// What happens on the streams. Called within receive() and output(); may call everything here but those two.
  class Listener {
   public:
    virtual ~Listener() = default;
    /// The head of a request; a refusal if it is malformed or too large, and then nothing in the head can be relied on.
    virtual void on_request(StreamId stream, RequestHead head, std::optional<Refusal> refusal) = 0;
    /// A piece of its body. Its bytes count against both windows until they are given to consumed().
    virtual void on_body(StreamId stream, std::string_view piece) = 0;
    virtual void on_end(StreamId stream) = 0;
    /// The stream is no more: both sides have ended it, or one of them has broken it off. Nothing comes after this.
    virtual void on_closed(StreamId stream) = 0;
    /// Some of its reply's body has left for the network.
    virtual void on_sent(StreamId stream) = 0;
  };

  Http2Session(const Http2Limits& limits, const ParseLimits& parse, Listener& listener);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  /// Takes what came, from the preface on. `now` may stand still for some hundred milliseconds.
  void receive(std::string_view input, Instant now);
  /// Appends what is to be sent, until `to` has at least `bytes` or nothing is left.
  void output(std::string& to, std::size_t bytes);
  /// Nothing more is to be read or sent: the connection ends when what output() gave is written.
  [[nodiscard]] bool over() const;
  /// Why the session sent the client away, as a word for metrics; empty if it did not.
  [[nodiscard]] std::string_view sent_away() const;

  // Replies. For a stream that is gone all of it does nothing.

  /// Status and headers. `last`: there is no body.
  void head(StreamId stream, int status, const Fields& fields, bool last);
  /// A status of 100, for clients that wait for one.
  void please_continue(StreamId stream);
  void body(StreamId stream, std::string_view piece);
  /// The end of the body, with fields after it if there are any.
  void end(StreamId stream, const Fields& trailers = {});
  void reset(StreamId stream, Http2Reset why);
  /// Bytes of the body that wait for the client.
  [[nodiscard]] std::size_t queued(StreamId stream) const;
  /// Those of all streams.
  [[nodiscard]] std::size_t queued_in_all() const;

  void consumed(StreamId stream, std::size_t bytes);

  /// Tells the client that the server goes: to make no more requests here, and with `last` that later ones were not looked at.
  void shut_down(bool last);
  void ping();
  /// Pings that were not answered yet.
  [[nodiscard]] std::size_t pings_open() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::http
