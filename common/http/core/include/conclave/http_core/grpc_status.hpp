#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace conclave::grpc {

/// gRPC's status codes.
enum class Code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};
inline constexpr std::size_t codes = 17;

/// The name that grpc-go and its metrics use for the code: "OK", "Canceled", "InvalidArgument".
[[nodiscard]] std::string_view name_of(Code code);

struct Status {
  Code code = Code::ok;
  std::string text{};  ///< any bytes; some clients compare this text
  bool operator==(const Status&) const = default;
};

}  // namespace conclave::grpc
