#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "conclave/backup/key.hpp"
#include "conclave/base/state_copy.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/state_rows.hpp"

/// Describes backups and snapshot files for evidence::newest_copy(), without building their state. `holder` is left empty.
namespace conclave::restore {

/// One copy for each timeline at `location` that has a snapshot, oldest first. It reads the newest file of each, and so proves the
/// key. The revision is known only where no log follows the snapshot. Errors name the location or the file.
[[nodiscard]] Result<std::vector<StateCopy>> copies_in_backup(const std::string& location, const std::string& endpoint,
                                                              const backup::Key* key);
/// The same. With `damage`, the newest timeline ends before damaged last files, and that gets the reason instead of an error.
[[nodiscard]] Result<std::vector<StateCopy>> copies_of(location::Timelines timelines, const std::string& endpoint,
                                                       const backup::Key* key, std::string* damage);
[[nodiscard]] Result<StateCopy> copy_in_snapshot(const std::filesystem::path& file);
/// `copy` with the position and the time of `state`, which was read from it.
[[nodiscard]] StateCopy with_position_of(const RestoredState& state, StateCopy copy);

/// The ids and the last intact entry of the one timeline at `place`. `over` as in location::open_location().
[[nodiscard]] Result<StateCopy> copy_at(const std::string& place, const std::string& endpoint, const backup::Key* key,
                                        const std::atomic<bool>* over);

}  // namespace conclave::restore
