#pragma once

#include <asio/awaitable.hpp>
#include <asio/ip/tcp.hpp>
#include <string>
#include <string_view>

/// Packets of the DNS over TCP, each with its length before it.
namespace conclave::discovery {

[[nodiscard]] std::string framed(std::string_view packet);
/// Empty if the connection ends. The socket outlives it.
[[nodiscard]] asio::awaitable<std::string> read_framed(asio::ip::tcp::socket& socket);

}  // namespace conclave::discovery
