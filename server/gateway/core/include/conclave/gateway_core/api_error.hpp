#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/error.hpp"
#include "conclave/http_core/grpc_status.hpp"
#include "conclave/mvcc/response.hpp"

/// The interfaces of etcd as values: messages of its clients become requests of the engine, and what the engine answers becomes
/// messages. Pure; the listeners and streams are in the layer above.
namespace conclave::gateway {

/// The numbers that errors carry, in gRPC and in JSON.
using grpc::Code;
[[nodiscard]] unsigned http_status(Code code);

/// What a client is told. Texts that start with "etcdserver: " are those of etcd, which clients compare; the others are ours.
struct ApiError {
  Code code = Code::ok;
  std::string text{};
  std::optional<Errc> cause{};      ///< tells apart the errors that share a code
  std::optional<bool> uncertain{};  ///< whether the request may have had an effect; by default, if the server is at fault

  [[nodiscard]] grpc::Status status() const { return {code, text}; }
  /// By what all clients see.
  bool operator==(const ApiError& other) const { return status() == other.status(); }
};
/// conclave's own callers also get the fields `cause` and `uncertain`.
enum class ErrorFields : std::uint8_t { etcd, conclave };

/// What the engine refused.
[[nodiscard]] ApiError api_error(Errc code, std::string_view context);
[[nodiscard]] inline ApiError api_error(const mvcc::Refused& refused) { return api_error(refused.code, refused.context); }

/// `{"error":TEXT,"message":TEXT,"code":N}` and a newline.
[[nodiscard]] std::string error_body(const ApiError& error, ErrorFields which = ErrorFields::etcd);
/// The last line of a stream that fails after it began.
[[nodiscard]] std::string stream_error_line(const ApiError& error, ErrorFields which = ErrorFields::etcd);

/// The first thing that is wrong with a request, noted by whoever finds it.
using Problem = std::optional<ApiError>;
inline void note(Problem& problem, Code code, std::string text) {
  if (!problem) problem = ApiError{code, std::move(text)};
}

}  // namespace conclave::gateway
