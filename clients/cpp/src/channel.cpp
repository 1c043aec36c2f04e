#include "channel.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <asio/buffer.hpp>
#include <asio/post.hpp>
#include <asio/ssl/error.hpp>
#include <asio/write.hpp>
#include <cerrno>
#include <chrono>
#include <string_view>

#include "conclave/base/address.hpp"
#include "conclave/protocol/limits.hpp"

namespace conclave::client {
namespace {
/// A larger buffer is given back once it is written.
constexpr std::size_t buffer_bytes_kept = 256 * 1024;
/// Then another endpoint has its turn. The lookup goes on, and who tries this one again shares it.
constexpr std::chrono::milliseconds lookup_patience(400);
constexpr std::string_view unix_scheme = "unix://";
}  // namespace

Result<std::shared_ptr<TlsSetup>> make_tls(const TlsOptions& options, std::function<void(const Result<void>&)> reloaded) {
  net::TlsSettings settings;
  settings.cert_file = options.cert_file;
  settings.key_file = options.key_file;
  settings.ca_file = options.ca_file;
  settings.protocols = "\012conclave/1";  // ALPN: a length, then the name
  settings.verify_mode = SSL_VERIFY_PEER;
  settings.system_trust = true;
  settings.reloaded = std::move(reloaded);
  auto context = net::TlsContext::open(std::move(settings));
  if (!context) return fail(context.error());
  return std::make_shared<TlsSetup>(TlsSetup{std::move(*context), options.server_name});
}

Result<std::pair<std::string, std::string>> split_endpoint(const std::string& endpoint) {
  if (endpoint.starts_with(unix_scheme)) {
    const std::size_t path_bytes = endpoint.size() - unix_scheme.size();
    if (path_bytes == 0 || path_bytes >= sizeof(::sockaddr_un::sun_path))
      return fail(Errc::invalid_argument, "endpoint '" + endpoint + "' needs a path of 1 to 107 bytes");
    return std::pair<std::string, std::string>("localhost", "");  // the name that TLS verifies
  }
  if (const std::size_t scheme = endpoint.find("://"); scheme != std::string::npos) {
    const std::string rest = endpoint.substr(scheme + 3, endpoint.find_first_of("/?#", scheme + 3) - scheme - 3);
    const std::string right = split_endpoint(rest) ? ": write " + rest : "";
    return fail(Errc::invalid_argument, "endpoint '" + endpoint + "' is a URL and not HOST:PORT" + right);
  }
  const auto address = parse_address(endpoint);
  if (!address)
    return fail(Errc::invalid_argument, "endpoint '" + endpoint + "' is not HOST:PORT: " + address.error().context);
  return std::pair(address->host, std::to_string(address->port));
}

Channel::Channel(asio::io_context& io, net::Lookups& lookups, std::shared_ptr<TlsSetup> tls, Handlers handlers)
    : lookups_(lookups),
      tls_(std::move(tls)),
      handlers_(std::move(handlers)),
      lookup_timer_(io),
      socket_(io),
      parser_(protocol::large_reply_bytes_max) {}

template <class Use>
void Channel::with_stream(Use use) {
  if (secure_)
    use(*secure_);
  else
    use(socket_);
}

void Channel::connect(const std::string& endpoint) {
  if (closed_) return;
  endpoint_ = endpoint;
  const auto parts = split_endpoint(endpoint);
  if (!parts) return fail_with(parts.error().code, parts.error().context);
  host_ = parts->first;
  endpoint.starts_with(unix_scheme) ? connect_to_unix_socket() : look_up(parts->second);
}

/// Such a connection succeeds or fails at once, and is then used like one of TCP.
void Channel::connect_to_unix_socket() {
  ::sockaddr_un address{};
  address.sun_family = AF_UNIX;
  endpoint_.copy(address.sun_path, sizeof(address.sun_path) - 1, unix_scheme.size());
  asio::error_code error;
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0 || ::connect(descriptor, reinterpret_cast<const ::sockaddr*>(&address), sizeof(address)) != 0)
    error.assign(errno, asio::error::get_system_category());
  if (!error) socket_.assign(asio::ip::tcp::v4(), descriptor, error);
  if (error && descriptor >= 0) ::close(descriptor);
  asio::post(socket_.get_executor(), [self = shared_from_this(), error] { self->on_connect(0, error); });
}

void Channel::look_up(const std::string& port) {
  const auto self = weak_from_this();
  lookup_ =
      lookups_.find(host_, static_cast<std::uint16_t>(std::stoul(port)), [self](const Result<net::Lookups::Endpoints>& found) {
        const auto channel = self.lock();
        if (!channel || channel->closed_) return;
        channel->lookup_ = 0;
        channel->lookup_timer_.cancel();
        if (!found)
          return channel->fail_with(Errc::not_sent, "cannot resolve " + channel->endpoint_ + ": " + found.error().context);
        channel->on_found(*found);
      });
  lookup_timer_.expires_after(lookup_patience);
  lookup_timer_.async_wait([self, ticket = lookup_](const asio::error_code& cancelled) {
    const auto channel = cancelled ? nullptr : self.lock();
    if (!channel || channel->closed_ || channel->lookup_ != ticket) return;
    channel->fail_with(Errc::not_sent, "cannot resolve " + channel->endpoint_ + ": no answer from the name servers yet");
  });
}

void Channel::on_found(net::Lookups::Endpoints endpoints) {
  if (endpoints.empty()) return fail_with(Errc::not_sent, "cannot resolve " + endpoint_ + ": the host has no address");
  addresses_ = std::move(endpoints);
  handlers_.resolved(addresses_);
  if (!closed_) try_address(0);
}

/// Asio would open the socket without SOCK_CLOEXEC, and the program's children would inherit a connection that is logged in.
void Channel::try_address(std::size_t index) {
  const asio::ip::tcp protocol = addresses_[index].protocol();
  asio::error_code error;
  socket_.close(error);
  const int descriptor = ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, protocol.protocol());
  if (descriptor < 0) return on_connect(index, asio::error_code(errno, asio::error::get_system_category()));
  socket_.assign(protocol, descriptor, error);
  if (error) {
    ::close(descriptor);
    return on_connect(index, error);
  }
  socket_.async_connect(addresses_[index],
                        [self = shared_from_this(), index](const asio::error_code& failed) { self->on_connect(index, failed); });
}

/// An address that refuses is passed over here. One that is silent is left to the session, which begins another connection.
void Channel::on_connect(std::size_t index, const asio::error_code& error) {
  if (closed_) return;
  if (error && index + 1 < addresses_.size()) return try_address(index + 1);
  if (error) return fail_with(Errc::not_sent, "cannot connect to " + endpoint_ + ": " + error.message());
  asio::error_code ignored;
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  if (tls_)
    start_tls();
  else
    on_ready();
}

void Channel::start_tls() {
  handlers_.handshake_started();
  const std::string& name = tls_->server_name.empty() ? host_ : tls_->server_name;
  secure_.emplace(socket_, tls_->context->connecting(name).release());
  secure_->async_handshake(asio::ssl::stream_base::client, [self = shared_from_this()](const asio::error_code& error) {
    if (self->closed_) return;
    if (!error) return self->on_ready();
    // A balancer without members, or another program at the port, says nothing about the certificates.
    const Errc code = self->is_certificate_refusal(error) ? Errc::unauthenticated : Errc::not_sent;
    self->fail_with(code, "TLS with " + self->endpoint_ + " failed: " + self->text_of(error));
  });
}

bool Channel::is_certificate_refusal(const asio::error_code& error) {
  return secure_ && error.category() == asio::error::get_ssl_category() &&
         net::is_certificate_refusal(secure_->native_handle(), static_cast<unsigned int>(error.value()));
}

std::string Channel::text_of(const asio::error_code& error) {
  if (secure_ && error.category() == asio::error::get_ssl_category())
    return net::tls_failure(secure_->native_handle(), static_cast<unsigned int>(error.value()));
  if (secure_ && !ready_ && (error == asio::ssl::error::stream_truncated || error == asio::error::eof))
    return "the peer closed the connection; perhaps it does not use TLS on this port";
  return error.message();
}

/// With TLS 1.3 a server judges the client's certificate after the client's handshake has ended: its refusal is the first thing
/// read.
void Channel::fail_reading(const asio::error_code& error) {
  if (!heard_ && is_certificate_refusal(error)) return fail_with(Errc::unauthenticated, "TLS with " + endpoint_ + " failed: " + text_of(error));
  fail_with(Errc::connection_lost, endpoint_ + ": " + text_of(error));
}

void Channel::on_ready() {
  ready_ = true;
  handlers_.connected();
  if (closed_) return;
  write();
  read();
}

void Channel::read() {
  const std::span<char> space = parser_.space();
  with_stream([&](auto& stream) {
    stream.async_read_some(asio::buffer(space.data(), space.size()),
                           [self = shared_from_this()](const asio::error_code& error, std::size_t count) {
                             if (self->closed_) return;
                             if (error) return self->fail_reading(error);
                             self->heard_ = true;
                             self->on_read(count);
                           });
  });
}

void Channel::on_read(std::size_t count) {
  parser_.received(count);
  while (!closed_) {
    auto frame = parser_.next();
    if (!frame) return fail_with(frame.error().code, endpoint_ + ": " + frame.error().context);
    if (!*frame) break;
    handlers_.frame(**frame);
  }
  if (!closed_) handlers_.frames_end();
  if (!closed_) read();
}

void Channel::send(const Bytes& frame) {
  if (!closed_) queue_.append(frame.view());
}

void Channel::flush() {
  if (ready_ && !closed_) write();
}

void Channel::write() {
  if (queue_.empty() || !writing_.empty()) return;
  writing_.swap(queue_);
  with_stream([&](auto& stream) {
    asio::async_write(stream, asio::buffer(writing_), [self = shared_from_this()](const asio::error_code& error, std::size_t) {
      self->writing_.clear();
      if (self->writing_.capacity() > buffer_bytes_kept) self->writing_.shrink_to_fit();
      if (self->closed_) return;
      if (error && self->secure_ && !self->heard_) return;  // the reader learns why
      if (error) return self->fail_with(Errc::connection_lost, self->endpoint_ + ": " + error.message());
      self->write();
    });
  });
}

void Channel::close() {
  closed_ = true;
  lookups_.forget(lookup_);
  lookup_timer_.cancel();
  asio::error_code ignored;
  socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
  socket_.close(ignored);
}

void Channel::fail_with(Errc code, const std::string& text) {
  if (closed_) return;
  close();
  handlers_.closed(Error{code, text});
}

}  // namespace conclave::client
