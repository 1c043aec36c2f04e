#pragma once

#include <sys/socket.h>

#include <array>
#include <asio/ip/udp.hpp>
#include <cstddef>
#include <string_view>

namespace conclave::discovery {

/// Batched I/O on a non-blocking UDP socket: one system call receives or sends many packets.
class Datagrams {
 public:
  static constexpr std::size_t batch_size = 64;

  explicit Datagrams(int descriptor);
  Datagrams(const Datagrams&) = delete;
  Datagrams& operator=(const Datagrams&) = delete;

  /// Receives up to `batch_size` waiting packets and returns their number.
  [[nodiscard]] std::size_t receive();
  /// The view is valid until the next receive().
  [[nodiscard]] std::string_view packet(std::size_t number) const { return {packets_[number].data(), received_[number].msg_len}; }
  [[nodiscard]] asio::ip::udp::endpoint sender(std::size_t number) const;
  /// Queues a reply for send(), with the id of the query (its first two bytes). Call at most once per packet.
  void reply(std::size_t number, std::string_view text);
  /// Sends the queued replies. A reply that cannot be sent is dropped, which UDP allows.
  void send();

 private:
  static constexpr std::size_t packet_bytes_max = 4096;
  static constexpr std::size_t reply_bytes_max = 1232;

  int descriptor_;
  std::size_t reply_count_ = 0;
  std::array<std::array<char, packet_bytes_max>, batch_size> packets_;
  std::array<std::array<char, reply_bytes_max>, batch_size> replies_;
  std::array<sockaddr_storage, batch_size> senders_;
  std::array<iovec, batch_size> packet_buffers_, reply_buffers_;
  std::array<mmsghdr, batch_size> received_{}, replied_{};
};

}  // namespace conclave::discovery
