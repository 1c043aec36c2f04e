#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ssl/stream.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/client.hpp"
#include "conclave/net/lookups.hpp"
#include "conclave/net/tls_context.hpp"
#include "conclave/protocol/frame.hpp"

namespace conclave::client {

/// TLS of all links of a client.
struct TlsSetup {
  std::unique_ptr<net::TlsContext> context;
  std::string server_name;  ///< empty: the endpoint's host
};

/// `reloaded` learns whether changed files could be used; it may be empty.
[[nodiscard]] Result<std::shared_ptr<TlsSetup>> make_tls(const TlsOptions& options, std::function<void(const Result<void>&)> reloaded);

/// One connection to one member: resolves, connects, does TLS, cuts frames, writes what is queued in as few system calls as it can.
/// All on the io_context's thread. After close() no handler is called any more.
class Channel : public std::enable_shared_from_this<Channel> {
 public:
  struct Handlers {
    std::function<void(net::Lookups::Endpoints&)> resolved;  ///< may change the order in which the addresses are tried
    std::function<void()> connected;
    std::function<void(const protocol::Frame&)> frame;
    std::function<void()> frames_end;          ///< after the last frame of what was read at once
    std::function<void(const Error&)> closed;  ///< once; not after close()
    std::function<void()> handshake_started = [] {};
  };

  Channel(asio::io_context& io, net::Lookups& lookups, std::shared_ptr<TlsSetup> tls, Handlers handlers);
  void connect(const std::string& endpoint);
  /// Leaves with the next flush().
  void send(const Bytes& frame);
  /// What was sent so far goes out together, now or when the write under way is done.
  void flush();
  /// What was flushed is still written if the socket takes it at once.
  void close();
  /// The socket has taken everything that could be sent.
  [[nodiscard]] bool is_idle() const { return !ready_ || (queue_.empty() && writing_.empty()); }

 private:
  void connect_to_unix_socket();
  void look_up(const std::string& port);
  void on_found(net::Lookups::Endpoints endpoints);
  void try_address(std::size_t index);
  void on_connect(std::size_t index, const asio::error_code& error);
  void start_tls();
  void on_ready();
  void read();
  void on_read(std::size_t count);
  void write();
  void fail_with(Errc code, const std::string& text);
  void fail_reading(const asio::error_code& error);
  [[nodiscard]] std::string text_of(const asio::error_code& error);
  [[nodiscard]] bool is_certificate_refusal(const asio::error_code& error);
  template <class Use>
  void with_stream(Use use);

  net::Lookups& lookups_;
  std::shared_ptr<TlsSetup> tls_;
  Handlers handlers_;
  std::string host_;
  std::string endpoint_;
  net::Lookups::Endpoints addresses_;
  net::Lookups::Ticket lookup_ = 0;
  asio::steady_timer lookup_timer_;
  asio::ip::tcp::socket socket_;
  std::optional<asio::ssl::stream<asio::ip::tcp::socket&>> secure_;
  protocol::FrameParser parser_;
  std::string queue_;    ///< frames that wait for flush() or the write under way
  std::string writing_;  ///< frames being written
  bool ready_ = false;
  bool heard_ = false;  ///< something was read
  bool closed_ = false;
};

/// HOST:PORT or [V6]:PORT.
[[nodiscard]] Result<std::pair<std::string, std::string>> split_endpoint(const std::string& endpoint);

}  // namespace conclave::client
