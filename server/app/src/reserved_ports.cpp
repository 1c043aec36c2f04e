#include "conclave/app/reserved_ports.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "conclave/base/address.hpp"

namespace conclave::app {
namespace {

/// The path of a Unix socket may end like a port.
bool is_socket_path(const std::string& address) { return address.starts_with("unix") && address.find('/') != std::string::npos; }

bool has_port_zero(const std::string& address) { return address.ends_with(":0") && !is_socket_path(address); }

void take_port_of(const std::string& listen, std::string& advertised) {
  if (has_port_zero(advertised) && !is_socket_path(listen))
    advertised = advertised.substr(0, advertised.rfind(':')) + listen.substr(listen.rfind(':'));
}

}  // namespace

ReservedPorts::~ReservedPorts() {
  for (const int descriptor : descriptors_) ::close(descriptor);
}

Result<void> ReservedPorts::fill_in(options::Options& options) {
  const bool advertises_plain = options.advertise_http.starts_with("http://") && !options.plain_http.empty();
  std::string& listen_http = advertises_plain ? options.plain_http.front() : options.listen_http;
  for (std::string* const listen : {&options.listen_client, &options.listen_peer, &listen_http})
    if (auto reserved = reserve(*listen); !reserved) return reserved;
  take_port_of(options.listen_client.empty() ? listen_http : options.listen_client, options.advertise_client);
  take_port_of(listen_http, options.advertise_http);
  options.random_peer_port = has_port_zero(options.advertise_peer);
  take_port_of(options.listen_peer, options.advertise_peer);
  // Only this member's own entry can have port 0.
  take_port_of(options.listen_peer, options.recover_from.peer_address);
  for (ListedMember& member : options.initial_cluster) take_port_of(options.listen_peer, member.peer_address);
  return {};
}

Result<void> ReservedPorts::reserve(std::string& address) {
  using asio::ip::tcp;
  if (!has_port_zero(address)) return {};
  asio::io_context io;
  tcp::socket socket(io);
  std::error_code failed;
  const auto found = tcp::resolver(io).resolve(parse_address(address, true).value().host, "0", tcp::resolver::passive, failed);
  if (!failed && found.empty()) failed = std::make_error_code(std::errc::address_not_available);
  if (!failed) socket.open(found.begin()->endpoint().protocol(), failed);
  if (!failed) socket.set_option(tcp::socket::reuse_address(true), failed);
  if (!failed) socket.bind(found.begin()->endpoint(), failed);
  if (failed) return fail(Errc::io_error, "cannot listen on " + address + ": " + failed.message());
  address.pop_back();
  address += std::to_string(socket.local_endpoint().port());
  ::fcntl(descriptors_.emplace_back(socket.release()), F_SETFD, FD_CLOEXEC);
  return {};
}

}  // namespace conclave::app
