#pragma once

#include <algorithm>
#include <cstddef>

#include "conclave/base/bytes.hpp"

/// The forms of mvcc::UserRow::verifier:
///
///     scrypt$LOG2(N)$R$P$SALT$HASH      conclave's own hash
///     $2a$COST$SALTHASH                 a bcrypt hash, imported from etcd
///
/// The first may be followed directly by the second, which is then only for an export to etcd.
namespace conclave::codec {

inline constexpr ByteView scrypt_prefix = "scrypt$";
inline constexpr std::size_t bcrypt_hash_bytes = 60;

[[nodiscard]] inline bool is_bcrypt_hash(ByteView text) {
  if (text.size() != bcrypt_hash_bytes || text[6] != '$') return false;
  if (!text.starts_with("$2a$") && !text.starts_with("$2b$") && !text.starts_with("$2y$")) return false;
  const ByteView cost = text.substr(4, 2);
  return cost[1] >= '0' && cost[1] <= '9' && cost >= "04" && cost <= "31";
}

/// The hash that etcd can check; empty if the verifier has none.
[[nodiscard]] inline ByteView bcrypt_hash_in(ByteView verifier) {
  const ByteView tail = verifier.substr(verifier.size() - std::min(verifier.size(), bcrypt_hash_bytes));
  return is_bcrypt_hash(tail) ? tail : ByteView();
}

}  // namespace conclave::codec
