#pragma once

#include <filesystem>
#include <functional>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::storage {

/// Calls `fill` to build a complete data directory at a staging path, and moves that into `root`, which is missing or empty. Works
/// inside `root`, so that it may be a mount point. Errors: already_exists, io_error, and those of `fill`.
[[nodiscard]] Result<void> fill_directory(const std::filesystem::path& root,
                                          const std::function<Result<void>(const std::filesystem::path&)>& fill);

/// Moves the complete data directory `staging`, which lies in `root`, up into `root`. May be repeated after a crash.
[[nodiscard]] Result<void> move_into_place(const std::filesystem::path& staging, const std::filesystem::path& root);

[[nodiscard]] Result<std::vector<std::filesystem::path>> names_in_directory(const std::filesystem::path& directory);

}  // namespace conclave::storage
