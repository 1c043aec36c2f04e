#include "conclave/recipes_core/partition_plan.hpp"

#include <algorithm>
#include <cstdint>

namespace conclave::recipes::core {

/// FNV-1a, with a newline after each name.
std::string PartitionKeys::members(const std::vector<std::string>& parts) const {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const std::string& part : parts)
    for (const char byte : part + '\n') hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return members() + std::to_string(hash) + "/";
}

PartitionState::PartitionState(const PartitionKeys& keys, const KeyMap& all) {
  const std::string member_prefix = keys.members();
  const std::string owner_prefix = keys.owners();
  for (const auto& [key, kv] : all) {
    if (key.starts_with(member_prefix) && !kv.lease.is_zero()) members.push_back(&kv);
    if (!key.starts_with(owner_prefix)) continue;
    const std::size_t end = key.find("//", owner_prefix.size());
    if (end != std::string::npos) owners.emplace(key.substr(owner_prefix.size(), end - owner_prefix.size()), &kv);
  }
  std::ranges::stable_sort(members, {}, &KeyValue::create_revision);
}

Share share_of(const std::vector<std::string>& parts, const PartitionState& state, LeaseId lease) {
  std::map<LeaseId, std::size_t> owned;
  for (const auto& [part, kv] : state.owners) ++owned[kv->lease];
  std::size_t for_older = 0;
  for (std::size_t rank = 0; rank < state.members.size(); ++rank) {
    const LeaseId member = state.members[rank]->lease;
    const std::size_t quota = parts.size() / state.members.size() + (rank < parts.size() % state.members.size() ? 1 : 0);
    const std::size_t lacking = quota - std::min(quota, owned[member]);
    if (member != lease) {
      for_older += lacking;
      continue;
    }
    Share share{quota, {}};
    std::size_t free = 0;
    for (const std::string& part : parts)
      if (share.to_claim.size() < lacking && !state.owners.contains(part) && free++ >= for_older) share.to_claim.push_back(part);
    return share;
  }
  return {};
}

}  // namespace conclave::recipes::core
