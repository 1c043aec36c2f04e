#pragma once

#include <optional>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/raft/types.hpp"

/// Cluster settings as a backup keeps them.
namespace conclave::codec {

/// The settings that a restored cluster starts with: all but the location of the backup, which belongs to the old timeline.
[[nodiscard]] raft::ClusterSettings restorable(raft::ClusterSettings settings);
/// Encodes restorable(settings); never empty.
[[nodiscard]] std::string encode_restorable_settings(const raft::ClusterSettings& settings);
/// Nothing: the bytes do not verify.
[[nodiscard]] std::optional<raft::ClusterSettings> decode_settings(ByteView bytes);

}  // namespace conclave::codec
