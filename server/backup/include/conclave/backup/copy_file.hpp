#pragma once

#include <filesystem>

#include "conclave/backup/copy_check.hpp"
#include "conclave/backup/sealed.hpp"

/// Copies of the whole state in files of their own: sealed files whose end tells what they hold.
namespace conclave::backup {

/// What the end of a sealed file says; the rest is not read.
[[nodiscard]] Result<Labels> read_labels(const std::filesystem::path& path);
/// Reads all of a copy. Errors name file and place. Only one that is not encrypted needs no key.
[[nodiscard]] Result<CopyTotals> verify_copy(const std::filesystem::path& path, const Key* key = nullptr);

}  // namespace conclave::backup
