#pragma once

#include <filesystem>
#include <memory>

#include "conclave/backup/key.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/restore/state_rows.hpp"

/// Sources of a state. Each is verified completely before it is returned; errors name the file and the offset.
namespace conclave::restore {

/// Reads a file from `conclavectl snapshot save`. The file is read again for each use of the rows, which ends with io_error, after
/// the last row, if it is another snapshot by then. With a key, a file that is not encrypted is refused unless `allow_unencrypted`.
[[nodiscard]] Result<RestoredState> state_of_snapshot(const std::filesystem::path& file, const backup::Key* key = nullptr,
                                                      bool allow_unencrypted = false);
/// The machine's state without its history.
[[nodiscard]] RestoredState state_of_machine(std::unique_ptr<mvcc::Machine> machine, ClusterId cluster);

}  // namespace conclave::restore
