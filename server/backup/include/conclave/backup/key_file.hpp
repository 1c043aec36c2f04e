#pragma once

#include <filesystem>
#include <memory>

#include "conclave/backup/key.hpp"

namespace conclave::backup {

/// The key in a file: 64 hexadecimal digits. Each file of a backup is encrypted with AES-256-GCM under a key of its own, which is
/// made from this one and the file's head. Errors name the file and say how one is made.
[[nodiscard]] Result<std::unique_ptr<Key>> read_key_file(const std::filesystem::path& path);

}  // namespace conclave::backup
