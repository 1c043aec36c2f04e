#pragma once

#include <cstdint>
#include <span>

#include "conclave/mvcc/key_value.hpp"

namespace conclave::gateway {

/// Continues the checksum `hash` of Hash and HashKV: CRC-32C over the rows, each encoded as etcd's KeyValue. Operators compare it
/// between members of different releases, so its value must never change.
[[nodiscard]] std::uint32_t hash_rows(std::span<const mvcc::KeyValuePtr> rows, std::uint32_t hash);

}  // namespace conclave::gateway
