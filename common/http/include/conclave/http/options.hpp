#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/base/tls_rules.hpp"
#include "conclave/http_core/allowed_hosts.hpp"
#include "conclave/http_core/http2_session.hpp"
#include "conclave/http_core/message.hpp"
#include "conclave/http_core/request_parser.hpp"

namespace conclave::net {
struct AcceptedConnection;
class ClientMemory;
}  // namespace conclave::net

namespace conclave::http {

/// Files of TLS, PEM; read again when they change. Empty: without TLS.
struct TlsFiles {
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;       ///< for client certificates; may be empty
  bool require_client_cert = false;  ///< refuse who shows no certificate that trusted_ca_file vouches for
  TlsRules rules{};
  /// Decides by their digest whether changed files are loaded (net::TlsContext::require_approval). May be empty.
  std::function<bool(const std::string&)> is_approved{};
  [[nodiscard]] bool enabled() const { return !cert_file.empty(); }
};

/// Every bound of a server.
struct Limits {
  ParseLimits parse;
  Http2Limits http2;
  std::size_t connections_max = 2'000;           ///< one more is answered 503 and closed
  /// Further connections for short calls. Each ends after one request, or with HTTP/2 after some seconds. HTTP/2 gets only
  /// half of them, because its clients connect again at once.
  std::size_t reserve_max = 0;
  bool evicts_idle = false;  ///< instead, close the one that has waited longest for a request
  std::size_t turned_away_max = 64;              ///< that are being answered so; one more is closed without a word
  std::size_t body_bytes_max = 4 << 20;          ///< of a body that is read as a whole
  std::size_t body_queue_bytes_max = 64 * 1024;  ///< of a body that nobody reads: reading from the socket pauses
  std::size_t input_bytes_max = 64 * 1024;       ///< of pipelined requests that wait: reading pauses
  std::size_t pipelined_requests_max = 10'000;   ///< on one connection in its life; then it is closed after a reply
  std::size_t discarded_bytes_max = 256 * 1024;  ///< of a body that nobody wants; beyond, the connection is closed
  std::size_t queued_bytes_max = 16 << 20;       ///< of a reply that the client does not read: it is closed

  Duration handshake_deadline = seconds(5);  ///< of TLS
  Duration head_deadline = seconds(10);      ///< from the first byte of a request to the end of its headers
  Duration body_deadline = seconds(60);      ///< for a body that is read as a whole
  Duration idle_max = seconds(75);           ///< between two requests
  Duration write_stall_max = seconds(30);    ///< without a byte accepted by the other side
  Duration linger_max = seconds(2);          ///< for the other side to read the last reply before the connection is closed
  Duration ping_after = seconds(120);        ///< of silence on a connection of HTTP/2, which may be idle for as long as it likes
  Duration ping_timeout = seconds(20);       ///< for the answer
};

/// A further address of a server.
struct ListenAddress {
  std::string host;
  std::uint16_t port = 0;
  bool plain = false;  ///< without TLS, even if the server has certificates
};

struct Options {
  std::string host = "127.0.0.1";
  std::uint16_t port = 0;  ///< 0: the system chooses
  std::vector<ListenAddress> more{};  ///< they share the handler and the limits
  TlsFiles tls;
  /// Without TLS, the server refuses a browser that uses another name than these or those that it listens on. With TLS, the browser
  /// has checked the name against the certificate. Programs may use any name.
  AllowedHosts hosts{};
  Limits limits;
  net::ClientMemory* memory = nullptr;  ///< limits connections and buffers further, and outlives the server; may be null
  /// Speak HTTP/2, too: with clients that ask for it in the TLS handshake, and with those that begin with its preface.
  bool http2 = false;
  /// Takes the connections that begin with a frame of conclave's native protocol, once they have passed the limits and the TLS
  /// handshake. They no longer count as this server's. Called on any of its threads. Empty: the server speaks only HTTP.
  std::function<void(std::shared_ptr<net::AcceptedConnection>)> take_native{};
  std::string server_name;  ///< of the Server header; empty: without
  /// The body of replies that the server makes itself (400, 404, 405, 408, 413, ...).
  std::function<std::string(const Refusal&)> error_body;
  std::string error_content_type = "application/json";
};

}  // namespace conclave::http
