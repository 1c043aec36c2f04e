#include "dns_framing.hpp"

#include <array>
#include <asio/read.hpp>
#include <asio/redirect_error.hpp>
#include <asio/use_awaitable.hpp>

namespace conclave::discovery {

std::string framed(std::string_view packet) {
  std::string all{static_cast<char>(packet.size() >> 8U), static_cast<char>(packet.size() & 255U)};
  return all.append(packet);
}

asio::awaitable<std::string> read_framed(asio::ip::tcp::socket& socket) {
  std::array<unsigned char, 2> length{};
  std::error_code error;
  co_await asio::async_read(socket, asio::buffer(length), asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return std::string();
  std::string packet(static_cast<std::size_t>(length[0]) * 256 + length[1], '\0');
  co_await asio::async_read(socket, asio::buffer(packet), asio::redirect_error(asio::use_awaitable, error));
  if (error) packet.clear();
  co_return packet;
}

}  // namespace conclave::discovery
