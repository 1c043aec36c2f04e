#pragma once

#include <filesystem>
#include <memory>

#include "conclave/backup/key.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/restore/state_rows.hpp"

/// Where a state comes from. All of it is checked before it is given; errors name file and place.
namespace conclave::restore {

/// What `conclavectl snapshot save` wrote. The file is read again for each use of the rows. With a key, a file that is not
/// encrypted is refused unless `allow_unencrypted`.
[[nodiscard]] Result<RestoredState> state_of_copy(const std::filesystem::path& file, const backup::Key* key = nullptr,
                                                  bool allow_unencrypted = false);
/// What a machine holds, without its history.
[[nodiscard]] RestoredState state_of_machine(std::unique_ptr<mvcc::Machine> machine, ClusterId cluster);

}  // namespace conclave::restore
