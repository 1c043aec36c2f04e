#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/time.hpp"
#include "conclave/http_core/grpc_status.hpp"

/// gRPC's message framing and header formats on HTTP/2.
namespace conclave::grpc {

/// Each message starts with a prefix: a compression flag (always off here) and the length.
inline constexpr std::size_t prefix_bytes = 5;
[[nodiscard]] std::array<char, prefix_bytes> message_prefix(std::size_t size);

/// Extracts messages from a body that arrives in pieces of any size.
class MessageReader {
 public:
  /// `encoding` is the grpc-encoding header. It appears only in the error for compressed messages, which are not supported.
  MessageReader(std::size_t message_bytes_max, std::string encoding)
      : message_bytes_max_(message_bytes_max), encoding_(std::move(encoding)) {}

  void add(std::string piece);
  /// Returns the next complete message. An oversized message is rejected as soon as its length is known, and no message follows a
  /// rejection.
  [[nodiscard]] std::optional<std::string> next();
  [[nodiscard]] const std::optional<Status>& refusal() const { return refusal_; }
  /// True if a partial message is buffered.
  [[nodiscard]] bool in_message() const { return at_ < bytes_.size(); }
  [[nodiscard]] std::size_t buffered() const { return bytes_.size(); }

 private:
  void check(unsigned char flag, std::size_t size);

  std::size_t message_bytes_max_;
  std::string encoding_;
  std::string bytes_;
  std::size_t at_ = 0;
  std::optional<Status> refusal_;
};

/// Parses a grpc-timeout header such as "100m". Returns nothing if the header is malformed.
[[nodiscard]] std::optional<Duration> parse_timeout(std::string_view text);

/// Encodes a text for the grpc-message trailer: '%' and unprintable bytes become %XX. The text is truncated at 4 KiB.
[[nodiscard]] std::string encode_text(std::string_view text);

/// The parts of a path such as "/etcdserverpb.KV/Range". split_method() returns nothing if the second slash is missing.
struct MethodName {
  std::string_view service;
  std::string_view method;
};
[[nodiscard]] std::optional<MethodName> split_method(std::string_view path);

/// True for application/grpc and application/grpc+proto, with or without parameters.
[[nodiscard]] bool is_grpc(std::string_view content_type);

}  // namespace conclave::grpc
