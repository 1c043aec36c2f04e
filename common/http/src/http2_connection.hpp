#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <unordered_map>
#include <vector>

#include "channel.hpp"
#include "conclave/http_core/http2_session.hpp"
#include "http2_stream.hpp"
#include "shared.hpp"

namespace conclave::http {

/// An HTTP/2 connection. It moves bytes between the channel and the session, and owns a stream for each request. Handlers run after
/// a whole read has been parsed, and their responses are sent in one write.
class Http2Connection final : public AnyConnection,
                              private Http2Session::Listener,
                              public std::enable_shared_from_this<Http2Connection> {
 public:
  Http2Connection(std::shared_ptr<Shared> shared, std::unique_ptr<Channel> channel, Remote remote);

  /// `input` holds the bytes that were read to detect the protocol.
  void start(std::string_view input);
  void sweep() override;
  void stop() override;
  void close() override;

  // Used by the streams.
  [[nodiscard]] Http2Session& session() { return session_; }
  [[nodiscard]] Shared& shared() { return *shared_; }
  [[nodiscard]] const Remote& remote() const { return remote_; }
  /// Sends the session's output after the handlers that are ready have run.
  void send_soon();

 private:
  void on_request(Http2Session::StreamId id, RequestHead head, std::optional<Refusal> refusal) override;
  void on_body(Http2Session::StreamId id, std::string_view piece) override;
  void on_end(Http2Session::StreamId id) override;
  void on_closed(Http2Session::StreamId id) override;
  void on_sent(Http2Session::StreamId id) override;

  Http2Stream* touch(Http2Session::StreamId id);
  void serve_touched();
  void read_more();
  void on_read(std::error_code failed, std::size_t size);
  void count_memory();
  void send();
  void write_some();
  void on_written(std::error_code failed, std::size_t size);
  void check_keepalive();
  void linger();

  std::shared_ptr<Shared> shared_;
  std::unique_ptr<Channel> channel_;
  Remote remote_;
  Http2Session session_;
  std::unordered_map<Http2Session::StreamId, std::shared_ptr<Http2Stream>> streams_;
  std::vector<std::shared_ptr<Http2Stream>> touched_;  // streams with pending events, each listed once
  net::ClientMemory::Claim stream_memory_ = shared_->memory.reserve();
  net::ClientMemory::Claim output_memory_ = shared_->memory.buffer();
  bool closed_ = false;
  enum class Shutdown : std::uint8_t { none, announced, completed } shutdown_ = Shutdown::none;
  std::optional<Instant> lingers_since_;  // all output is sent; waiting for the client to close

  // Not cleared, so that its pages cost nothing until they are used.
  std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(channel_->read_bytes());
  Instant last_read_;
  std::string out_;
  std::size_t written_ = 0;
  const Instant opened_ = shared_->now;
  Instant wrote_{};
  Instant body_taken_{};  // when the client's windows last let a part of a response pass
  bool writing_ = false;
  bool sending_soon_ = false;
};

}  // namespace conclave::http
