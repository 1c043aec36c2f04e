#pragma once

#include <sys/socket.h>

#include <array>
#include <asio/ip/udp.hpp>
#include <cstddef>
#include <string_view>

namespace conclave::discovery {

/// Packets of a UDP socket that does not block. Many are received, and answered, with one call of the kernel.
class Datagrams {
 public:
  static constexpr std::size_t at_once = 64;

  explicit Datagrams(int descriptor);
  Datagrams(const Datagrams&) = delete;
  Datagrams& operator=(const Datagrams&) = delete;

  /// Receives what waits, at most `at_once`; gives how many that are.
  [[nodiscard]] std::size_t receive();
  /// Until the next receive().
  [[nodiscard]] std::string_view packet(std::size_t number) const { return {packets_[number].data(), received_[number].msg_len}; }
  [[nodiscard]] asio::ip::udp::endpoint sender(std::size_t number) const;
  /// To the sender, with the first two bytes of its packet, which are the query's id; sent by send(). One for each packet.
  void reply(std::size_t number, std::string_view text);
  /// What cannot be sent is lost, as it may be on the way.
  void send();

 private:
  static constexpr std::size_t packet_bytes_max = 4096;
  static constexpr std::size_t reply_bytes_max = 1232;

  int descriptor_;
  std::size_t reply_count_ = 0;
  std::array<std::array<char, packet_bytes_max>, at_once> packets_;
  std::array<std::array<char, reply_bytes_max>, at_once> replies_;
  std::array<sockaddr_storage, at_once> senders_;
  std::array<iovec, at_once> packet_places_, reply_places_;
  std::array<mmsghdr, at_once> received_{}, replied_{};
};

}  // namespace conclave::discovery
