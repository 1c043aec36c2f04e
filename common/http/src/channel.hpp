#pragma once

#include <algorithm>
#include <asio/ip/tcp.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>

#include "conclave/net/client_memory.hpp"
#include "conclave/net/send_window.hpp"
#include "conclave/net/tls_context.hpp"

namespace conclave::http {

/// An accepted connection, with or without TLS. One read and one write at a time; buffers stay valid until `then` is called.
class Channel {
 public:
  using Then = std::function<void(std::error_code)>;
  using ThenSize = std::function<void(std::error_code, std::size_t)>;

  virtual ~Channel() = default;
  /// Done at once without TLS.
  virtual void handshake(Then then) = 0;
  virtual void read_some(std::span<char> into, ThenSize then) = 0;
  virtual void write_some(std::string_view from, ThenSize then) = 0;
  /// Tells the other side that nothing more comes. `then` is called when that is done or has failed.
  virtual void end_sending(Then then) = 0;
  virtual void close() = 0;
  [[nodiscard]] virtual asio::ip::tcp::socket& socket() = 0;
  /// Gives up the TLS state, which goes with the socket; null without TLS. Only before the first write, and while no read waits.
  [[nodiscard]] virtual net::SslPtr release_tls() = 0;
  [[nodiscard]] virtual bool is_tls() const = 0;
  /// After the handshake: whether the client asked for HTTP/2 there.
  [[nodiscard]] virtual bool chose_http2() = 0;
  /// Why handshake() failed with this error.
  [[nodiscard]] virtual std::string why_refused(std::error_code failed) = 0;
  /// As in Remote.
  [[nodiscard]] virtual std::optional<std::string> common_name() = 0;
  /// Why the connection must be closed, if the client's certificate was revoked after the handshake.
  [[nodiscard]] virtual std::optional<std::string> revocation() = 0;

  /// Call once, before anything is read or written.
  void admit(net::ClientMemory::Admission admission) {
    admission_ = std::move(admission);
    window_ = net::SendWindow(socket().native_handle(), admission_.window_bytes);
  }
  /// How much to read at a time, and how much output to prepare for one write.
  [[nodiscard]] std::size_t read_bytes() const { return std::min(admission_.window_bytes, std::size_t{16} << 10U); }
  [[nodiscard]] std::size_t write_bytes() const { return std::min(admission_.window_bytes, std::size_t{64} << 10U); }

 protected:
  net::SendWindow window_;

 private:
  net::ClientMemory::Admission admission_;
};

[[nodiscard]] std::unique_ptr<Channel> plain_channel(asio::ip::tcp::socket socket);
[[nodiscard]] std::unique_ptr<Channel> tls_channel(asio::ip::tcp::socket socket, net::SslPtr ssl);

}  // namespace conclave::http
