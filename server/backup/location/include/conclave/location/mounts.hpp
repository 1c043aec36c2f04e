#pragma once

#include <string>

namespace conclave::location {

/// Two files in the format of fstab(5).
struct MountTables {
  std::string declared = "/etc/fstab";
  std::string mounted = "/proc/self/mounts";
};

/// The declared mount point that should hold the backup directory `location` and is not mounted. Empty if there is none, if a table
/// cannot be read, and for a bucket. An automount counts as mounted, because an access mounts it or fails.
[[nodiscard]] std::string unmounted_share_of(const std::string& location, const MountTables& tables = {});

/// Why the location is more likely not mounted or mistyped than new, with the remedy; empty: nothing says so.
[[nodiscard]] std::string why_unmounted(const std::string& location);

}  // namespace conclave::location
