#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <asio/ip/udp.hpp>
#include <cstddef>
#include <string>
#include <string_view>
#include <system_error>

namespace conclave::discovery {

/// Batched I/O on a non-blocking UDP socket: one system call receives or sends many packets. A reply leaves from the address
/// that its query was sent to (RFC 2181, section 4.1).
class Datagrams {
 public:
  static constexpr std::size_t batch_size = 64;

  /// Where a packet came from and, on a wildcard socket, where it went.
  struct Route {
    asio::ip::udp::endpoint client;
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> control{};
    std::size_t control_bytes = 0;
  };

  /// Makes a socket report each packet's destination. Only one that is bound to a wildcard address needs it.
  [[nodiscard]] static std::error_code report_destinations(int descriptor, bool is_v6);

  explicit Datagrams(int descriptor);
  Datagrams(const Datagrams&) = delete;
  Datagrams& operator=(const Datagrams&) = delete;

  /// Receives up to `batch_size` waiting packets and returns their number.
  [[nodiscard]] std::size_t receive();
  /// The view is valid until the next receive().
  [[nodiscard]] std::string_view packet(std::size_t number) const { return {packets_[number].data(), received_[number].msg_len}; }
  [[nodiscard]] const Route& route(std::size_t number) const { return routes_[number]; }
  /// Queues a reply for send(), with the id of the query (its first two bytes). Call at most once per packet.
  void reply(std::size_t number, std::string_view text);
  /// Sends the queued replies. A reply that cannot be sent is dropped, which UDP allows.
  void send();
  /// Sends one reply at once, to a query of any earlier batch.
  void send(Route route, std::string text) const;

 private:
  static constexpr std::size_t packet_bytes_max = 4096;
  static constexpr std::size_t reply_bytes_max = 1232;

  int descriptor_;
  std::size_t reply_count_ = 0;
  std::array<std::array<char, packet_bytes_max>, batch_size> packets_;
  std::array<std::array<char, reply_bytes_max>, batch_size> replies_;
  std::array<Route, batch_size> routes_;
  std::array<iovec, batch_size> packet_buffers_, reply_buffers_;
  std::array<mmsghdr, batch_size> received_{}, replied_{};
};

}  // namespace conclave::discovery
