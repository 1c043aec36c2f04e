#include <asio/buffer.hpp>

#include "channel.hpp"

namespace conclave::http {
namespace {

class PlainChannel final : public Channel {
 public:
  explicit PlainChannel(asio::ip::tcp::socket socket) : socket_(std::move(socket)) {}

  void handshake(Then then) override { then({}); }
  void read_some(std::span<char> into, ThenSize then) override {
    socket_.async_read_some(asio::buffer(into.data(), into.size()), std::move(then));
  }
  void write_some(std::string_view from, ThenSize then) override {
    const std::size_t room = socket_.is_open() ? window_.room(from.size()) : from.size();
    if (room == 0 && !from.empty()) {
      return socket_.async_wait(asio::socket_base::wait_write, [this, from, then = std::move(then)](std::error_code failed) {
        failed ? then(failed, 0) : write_some(from, then);
      });
    }
    window_.sent(room);
    socket_.async_write_some(asio::buffer(from.data(), room), std::move(then));
  }
  void end_sending(Then then) override {
    std::error_code failed;
    socket_.shutdown(asio::ip::tcp::socket::shutdown_send, failed);
    then(failed);
  }
  void close() override {
    std::error_code ignored;
    socket_.close(ignored);
  }
  [[nodiscard]] asio::ip::tcp::socket& socket() override { return socket_; }
  [[nodiscard]] net::SslPtr release_tls() override { return nullptr; }
  [[nodiscard]] bool is_tls() const override { return false; }
  [[nodiscard]] bool chose_http2() override { return false; }
  [[nodiscard]] std::string why_refused(std::error_code failed) override { return failed.message(); }
  [[nodiscard]] std::optional<std::string> common_name() override { return std::nullopt; }
  [[nodiscard]] std::optional<std::string> revocation() override { return std::nullopt; }

 private:
  asio::ip::tcp::socket socket_;
};

}  // namespace

std::unique_ptr<Channel> plain_channel(asio::ip::tcp::socket socket) { return std::make_unique<PlainChannel>(std::move(socket)); }

}  // namespace conclave::http
