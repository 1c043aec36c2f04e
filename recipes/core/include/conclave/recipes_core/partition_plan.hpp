#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "conclave/recipes_core/mirror.hpp"

namespace conclave::recipes::core {

/// The keys of a group that shares parts; docs/internals/recipes.md.
struct PartitionKeys {
  std::string directory;  ///< ends in "//"

  [[nodiscard]] std::string members() const { return directory + "member/"; }
  /// Members with the same list of parts, which must be sorted, are below the same prefix.
  [[nodiscard]] std::string members(const std::vector<std::string>& parts) const;
  [[nodiscard]] std::string owners() const { return directory + "part/"; }
  [[nodiscard]] std::string owners(const std::string& part) const { return owners() + part + "//"; }
};

/// A group at one revision. It points into the map that it was made from.
struct PartitionState {
  PartitionState(const PartitionKeys& keys, const KeyMap& all);
  std::vector<const KeyValue*> members;           ///< the oldest first
  std::map<std::string, const KeyValue*> owners;  ///< by part; a key has the lease of the member that owns it
};

/// What one member has to do.
struct Share {
  std::size_t quota = 0;              ///< how many parts it should own
  std::vector<std::string> to_claim;  ///< free parts that bring it up to that
};
/// The share of the member with `lease`. Members that see the same state choose different parts. The oldest members get the
/// remainder of the division. So a join never raises a quota and a leave never lowers one, and no part moves that need not.
[[nodiscard]] Share share_of(const std::vector<std::string>& parts, const PartitionState& state, LeaseId lease);

}  // namespace conclave::recipes::core
