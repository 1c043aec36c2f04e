#pragma once

#include <cstdint>
#include <filesystem>

/// Sizes that follow the volume of a data directory.
namespace conclave::storage {

/// The capacity of the file system that holds `directory`, or will hold it once it is created. UINT64_MAX: it is unknown.
[[nodiscard]] std::uint64_t volume_bytes(const std::filesystem::path& directory);

/// The size of the files of the log and of the history. Space is reserved and freed in such steps.
[[nodiscard]] std::uint64_t file_bytes_for(std::uint64_t volume_bytes);

}  // namespace conclave::storage
