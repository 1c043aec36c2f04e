#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/raft/types.hpp"

/// The members that the cluster settings declare by name (docs/decisions/0170-declared-members-and-zones.md).
namespace conclave::engine {

enum class Declared : std::uint8_t { voter, spare, replica, no };

[[nodiscard]] inline bool has_declaration(const raft::ClusterSettings& settings) { return !settings.members.empty(); }

[[nodiscard]] inline Declared declared_as(const raft::ClusterSettings& settings, const std::string& name) {
  if (std::ranges::count(settings.members, name) != 0) return Declared::voter;
  if (std::ranges::count(settings.spare_members, name) != 0) return Declared::spare;
  return std::ranges::count(settings.replica_members, name) != 0 ? Declared::replica : Declared::no;
}

/// Whether a declaration rules out that this member votes, even in the place of another.
[[nodiscard]] inline bool must_not_vote(const raft::ClusterSettings& settings, const std::string& name) {
  const Declared role = declared_as(settings, name);
  return has_declaration(settings) && role != Declared::voter && role != Declared::spare;
}

/// Voters, then spares, then replicas.
[[nodiscard]] inline std::vector<std::string> declared_names(const raft::ClusterSettings& settings) {
  std::vector<std::string> names = settings.members;
  names.insert(names.end(), settings.spare_members.begin(), settings.spare_members.end());
  names.insert(names.end(), settings.replica_members.begin(), settings.replica_members.end());
  return names;
}

/// Zero: every member votes, except spares and replicas.
[[nodiscard]] inline std::size_t voters_wanted(const raft::ClusterSettings& settings) {
  return has_declaration(settings) ? settings.members.size() : settings.voters;
}

}  // namespace conclave::engine
