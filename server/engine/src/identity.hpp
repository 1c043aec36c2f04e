#pragma once

#include <cstdint>
#include <string>

#include "conclave/base/time.hpp"
#include "conclave/mvcc/access.hpp"

namespace conclave::engine {

/// Whose requests those of a connection are.
struct Identity {
  enum class Proof : std::uint8_t { other, legacy_token, token };

  std::string user;
  std::uint64_t credential = mvcc::credential_of_certificate;  ///< as in mvcc::Caller
  ClusterTime until = ClusterTime::max();                      ///< a login by token ends with the token; may lag behind renewals
  ClusterTime signed_until{};                                  ///< as the token states it
  Proof proof = Proof::other;

  [[nodiscard]] mvcc::Caller caller() const { return {user, credential}; }
  /// Commands that this member makes by itself.
  [[nodiscard]] static Identity of_member() { return {{}, mvcc::credential_of_member}; }
};

}  // namespace conclave::engine
