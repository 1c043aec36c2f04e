#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::setup {

using Path = std::filesystem::path;
/// Contents by relative path.
using Files = std::map<std::string, std::string>;

/// False only if the file is known to be missing, so that an unreadable secret is never taken for a missing one.
[[nodiscard]] bool is_present(const Path& path);
/// The lost+found of a volume does not count.
[[nodiscard]] bool has_entries(const Path& directory);
[[nodiscard]] Result<std::string> read_file(const Path& path);
/// Empty for a missing file.
[[nodiscard]] Result<std::string> read_if_present(const Path& path);

/// Gives `mode` to the directories that it creates, whatever the umask.
[[nodiscard]] Result<void> make_directories(const Path& path, unsigned mode);
struct Permissions {
  unsigned mode = 0600;
  unsigned group = ~0U;  ///< by default the caller's
};
/// Replaces the file atomically unless it has this content already. Missing directories are created for the owner alone.
[[nodiscard]] Result<void> write_file(const Path& path, const std::string& content, Permissions permissions = {});
/// The first of PATH.1, PATH.2, ... that does not exist.
[[nodiscard]] Path numbered(const Path& path);

[[nodiscard]] inline Unexpected invalid(std::string why) { return fail(Errc::invalid_argument, std::move(why)); }

}  // namespace conclave::setup
