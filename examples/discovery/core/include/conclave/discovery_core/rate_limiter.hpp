#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "conclave/base/time.hpp"

namespace conclave::discovery {

enum class Admission : std::uint8_t {
  answer,
  truncate,  ///< makes the client retry over TCP, where its address cannot be forged
  ignore,
};

/// Limits the UDP answers per client, which blunts amplification attacks with forged source addresses. Memory is fixed: clients
/// share buckets, chosen by a seeded hash.
class RateLimiter {
 public:
  /// Allows `per_second` answers, also as a burst, and then as many truncated ones. Zero means no limit.
  RateLimiter(std::uint64_t per_second, std::uint64_t seed);
  /// `client` is the bytes of the client's address or network.
  [[nodiscard]] Admission admit(std::string_view client, Instant now);

 private:
  struct Bucket {
    double spent = 0;
    Instant at{};
  };
  double per_second_;
  std::uint64_t seed_;
  std::vector<Bucket> buckets_;
};

}  // namespace conclave::discovery
