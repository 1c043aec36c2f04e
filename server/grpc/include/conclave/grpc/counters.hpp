#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>

#include "conclave/http_core/grpc_status.hpp"

namespace conclave::grpc {

enum class MethodKind : std::uint8_t { unary, client_stream, server_stream, both_stream };

/// What a method did since the start. Plain integers: for one thread.
struct MethodCounters {
  std::string service;  ///< "etcdserverpb.KV"
  std::string method;   ///< "Range"
  MethodKind kind = MethodKind::unary;
  std::uint64_t started = 0;
  std::uint64_t messages_in = 0;
  std::uint64_t messages_out = 0;
  std::array<std::uint64_t, codes> handled{};  ///< by code
};

/// One for each method that is there; calls of others are not counted, so clients cannot make this grow.
using Counters = std::deque<MethodCounters>;

}  // namespace conclave::grpc
