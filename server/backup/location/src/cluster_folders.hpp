#pragma once

#include <string>
#include <vector>

#include "conclave/location/location.hpp"

/// Version 0.4 proposed LOCATION/cluster-ID as the location of a restored cluster, and also of a drill. No file announces such a
/// folder, so only the times of the writes show whether it has taken over. Neither function needs a key.
namespace conclave::location {

/// `location` and those folders below it, each before its own subfolders.
[[nodiscard]] Result<std::vector<std::string>> with_cluster_folders(const std::string& location, const std::string& endpoint,
                                                                    const std::atomic<bool>* over);

/// In milliseconds since 1970. The defaults stand for a backup without a snapshot.
struct WriteTimes {
  std::int64_t first = INT64_MAX;
  std::int64_t last = 0;
};
/// Widens `times` to the oldest snapshot and the last write in `store`.
[[nodiscard]] Result<void> add_write_times(Location& store, WriteTimes& times);

}  // namespace conclave::location
