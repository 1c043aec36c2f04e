#include "conclave/codec/settings_codec.hpp"

#include "aligned_bytes.hpp"
#include "membership_flat.hpp"

namespace conclave::codec {

raft::ClusterSettings restorable(raft::ClusterSettings settings) {
  settings.backup_to.clear();
  settings.backup_endpoint.clear();
  return settings;
}

std::string encode_restorable_settings(const raft::ClusterSettings& settings) {
  Builder builder(256);
  const auto table = write_settings(builder, restorable(settings));
  builder.Finish(table.IsNull() ? wire::CreateClusterSettings(builder) : table);
  return std::string(view_of(builder));
}

std::optional<raft::ClusterSettings> decode_settings(ByteView bytes) {
  const AlignedBytes aligned(bytes);
  const auto* table = verified<wire::ClusterSettings>(aligned.view(), membership_verify);
  if (table == nullptr) return std::nullopt;
  return read_settings(*table);
}

}  // namespace conclave::codec
