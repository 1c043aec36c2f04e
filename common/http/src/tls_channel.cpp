#include <openssl/x509.h>

#include <array>
#include <asio/buffer.hpp>
#include <asio/ssl/error.hpp>
#include <asio/ssl/stream.hpp>

#include "channel.hpp"

namespace conclave::http {
namespace {

class TlsChannel final : public Channel {
 public:
  TlsChannel(asio::ip::tcp::socket socket, net::SslPtr ssl) : stream_(std::move(socket), ssl.release()) {}

  void handshake(Then then) override { stream_.async_handshake(asio::ssl::stream_base::server, std::move(then)); }
  void read_some(std::span<char> into, ThenSize then) override {
    stream_.async_read_some(asio::buffer(into.data(), into.size()), std::move(then));
  }
  void write_some(std::string_view from, ThenSize then) override {
    stream_.async_write_some(asio::buffer(from.data(), from.size()), std::move(then));
  }
  void end_sending(Then then) override { stream_.async_shutdown(std::move(then)); }
  void close() override {
    std::error_code ignored;
    stream_.next_layer().close(ignored);
  }
  [[nodiscard]] asio::ip::tcp::socket& socket() override { return stream_.next_layer(); }
  [[nodiscard]] bool is_tls() const override { return true; }
  [[nodiscard]] bool chose_http2() override {
    const unsigned char* name = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(stream_.native_handle(), &name, &size);
    return size == 2 && name[0] == 'h' && name[1] == '2';
  }

  [[nodiscard]] std::string why_refused(std::error_code failed) override {
    const bool of_tls = failed.category() == asio::error::get_ssl_category();
    return of_tls ? net::tls_failure(stream_.native_handle(), static_cast<unsigned int>(failed.value())) : failed.message();
  }
  [[nodiscard]] std::string common_name() override {
    const ASN1_STRING* user = net::user_in_certificate(stream_.native_handle());
    if (user == nullptr) return {};
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(&text, user);
    if (size < 0) return {};
    std::string name(text, text + size);
    OPENSSL_free(text);
    // A zero byte within would make two names of it for whoever compares up to there.
    return name.find('\0') == std::string::npos ? name : std::string();
  }
  [[nodiscard]] std::optional<std::string> revocation() override { return net::revocation_of(stream_.native_handle()); }

 private:
  asio::ssl::stream<asio::ip::tcp::socket> stream_;
};

}  // namespace

std::unique_ptr<Channel> tls_channel(asio::ip::tcp::socket socket, net::SslPtr ssl) {
  return std::make_unique<TlsChannel>(std::move(socket), std::move(ssl));
}

}  // namespace conclave::http
