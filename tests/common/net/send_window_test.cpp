#include "conclave/net/send_window.hpp"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <string>

#include "conclave/test/catch.hpp"

namespace conclave::net {
namespace {

using asio::ip::tcp;

constexpr std::size_t window_bytes = 4096;

/// A writer whose client has stopped reading.
struct StalledWriter {
  StalledWriter() {
    tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
    client.connect(acceptor.local_endpoint());
    acceptor.accept(server);
    server.set_option(tcp::no_delay(true));
    window = SendWindow(server.native_handle(), window_bytes);
    while (const std::size_t room = window.room(text.size())) {
      const std::size_t bytes = server.write_some(asio::buffer(text, room));
      window.sent(bytes);
      written += bytes;
    }
  }

  asio::io_context io;
  tcp::socket client{io};
  tcp::socket server{io};
  SendWindow window;
  std::string text = std::string(1U << 20U, 'x');
  std::size_t written = 0;
};

TEST_CASE_METHOD(StalledWriter, "the kernel holds little for a client that does not read, and takes more once it does") {
  int unsent = 0;
  REQUIRE(::ioctl(server.native_handle(), SIOCOUTQNSD, &unsent) == 0);
  CHECK(static_cast<std::size_t>(unsent) <= 2 * window_bytes);

  std::string received(written, ' ');
  asio::read(client, asio::buffer(received));
  server.wait(tcp::socket::wait_write);
  CHECK(window.room(text.size()) == window_bytes);
}

TEST_CASE_METHOD(StalledWriter, "a write is tried on a broken socket, so that its error is seen") {
  client.close();
  server.wait(tcp::socket::wait_read);
  CHECK(window.room(100) == 100);
}

}  // namespace
}  // namespace conclave::net
