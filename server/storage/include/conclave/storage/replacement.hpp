#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "conclave/base/result.hpp"

/// Emptying or replacing the data directory of a stopped member in place, so that it may be a mount point. After a crash the
/// directory has its old data, or finish_replacement() completes the change. Errors: already_exists (a process has the directory
/// open), io_error.
namespace conclave::storage {

/// The subdirectory that holds the last data that was set aside. It is a data directory itself, and does not count as content.
inline constexpr const char* set_aside_name = "set-aside";

/// Completes or rolls back an interrupted call of the functions below. To be called before anything else reads the directory.
[[nodiscard]] Result<void> finish_replacement(const std::filesystem::path& directory);

/// Deletes the data. If the directory has files that no member creates, everything is set aside instead.
[[nodiscard]] Result<void> discard_data(const std::filesystem::path& directory);
/// Moves the data to `set_aside_name`, and what was there into that, under the same name.
[[nodiscard]] Result<void> set_data_aside(const std::filesystem::path& directory);

/// Calls `fill` to create a data directory at the given path, sets the old data aside and puts the new in its place. `recovery_id`,
/// unless empty, becomes used together with the change. Also returns the errors of `fill`, and then changes nothing.
[[nodiscard]] Result<void> replace_data(const std::filesystem::path& directory, const std::string& recovery_id,
                                        const std::function<Result<void>(const std::filesystem::path&)>& fill);

/// A directory remembers the ids of recoveries that it must not carry out, also when its data is discarded. An id has no line
/// break.
[[nodiscard]] Result<bool> is_recovery_used(const std::filesystem::path& directory, const std::string& recovery_id);
[[nodiscard]] Result<void> mark_recovery_used(const std::filesystem::path& directory, const std::string& recovery_id);
[[nodiscard]] Result<void> forget_recovery(const std::filesystem::path& directory, const std::string& recovery_id);

/// What the member has learned of another history of its cluster; empty: nothing. It is flushed, and goes wherever the data goes.
/// These two may be called while the member runs.
[[nodiscard]] Result<std::string> read_rival_note(const std::filesystem::path& directory);
[[nodiscard]] Result<void> write_rival_note(const std::filesystem::path& directory, const std::string& note);
/// Likewise the member's peers, but this note stays when the data is discarded or set aside.
[[nodiscard]] Result<std::string> read_peers_note(const std::filesystem::path& directory);
[[nodiscard]] Result<void> write_peers_note(const std::filesystem::path& directory, const std::string& note);

/// Creates a place for temporary files inside the directory, which finish_replacement() removes.
[[nodiscard]] Result<std::filesystem::path> make_scratch_directory(const std::filesystem::path& directory);

}  // namespace conclave::storage
