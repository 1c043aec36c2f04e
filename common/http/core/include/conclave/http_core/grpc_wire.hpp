#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/time.hpp"
#include "conclave/http_core/grpc_status.hpp"

/// What gRPC writes into the bodies and headers of HTTP/2.
namespace conclave::grpc {

/// What stands before each message: not compressed, and its length.
inline constexpr std::size_t prefix_bytes = 5;
[[nodiscard]] std::array<char, prefix_bytes> message_prefix(std::size_t size);

/// Takes messages out of a body, however that was cut into pieces.
class MessageReader {
 public:
  /// `encoding`: the header grpc-encoding, for the refusal of compressed messages; none is decompressed here.
  MessageReader(std::size_t message_bytes_max, std::string encoding)
      : message_bytes_max_(message_bytes_max), encoding_(std::move(encoding)) {}

  void add(std::string piece);
  /// The next message, if it is complete. A message that is too large is refused as soon as its length is known; after a refusal
  /// nothing more comes.
  [[nodiscard]] std::optional<std::string> next();
  [[nodiscard]] const std::optional<Status>& refusal() const { return refusal_; }
  /// Whether a part of a message is there.
  [[nodiscard]] bool in_message() const { return at_ < bytes_.size(); }

 private:
  void check(unsigned char flag, std::size_t size);

  std::size_t message_bytes_max_;
  std::string encoding_;
  std::string bytes_;
  std::size_t at_ = 0;
  std::optional<Status> refusal_;
};

/// The header grpc-timeout, "100m"; nothing if it is malformed.
[[nodiscard]] std::optional<Duration> parse_timeout(std::string_view text);

/// A text for the trailer grpc-message: what is not printable ASCII, and '%', as %XX. Cut after some kilobytes.
[[nodiscard]] std::string encode_text(std::string_view text);

/// "/etcdserverpb.KV/Range" taken apart; nothing if there is no second slash.
struct MethodName {
  std::string_view service;
  std::string_view method;
};
[[nodiscard]] std::optional<MethodName> split_method(std::string_view path);

/// True for application/grpc and application/grpc+proto, with or without parameters.
[[nodiscard]] bool is_grpc(std::string_view content_type);

}  // namespace conclave::grpc
