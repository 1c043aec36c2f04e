#include "conclave/storage/volume.hpp"

#include <algorithm>
#include <bit>

namespace conclave::storage {

std::uint64_t volume_bytes(const std::filesystem::path& directory) {
  std::error_code failed;
  std::filesystem::path path = std::filesystem::absolute(directory, failed);
  while (path.has_relative_path() && !std::filesystem::exists(path, failed)) path = path.parent_path();
  const std::uint64_t capacity = std::filesystem::space(path, failed).capacity;
  return failed || capacity == 0 ? UINT64_MAX : capacity;
}

std::uint64_t file_bytes_for(std::uint64_t volume_bytes) {
  // A power of two, because some file systems report another capacity each time, and only spare files of this size are reused.
  return std::clamp(std::bit_floor(volume_bytes / 48), std::uint64_t{4} << 20U, std::uint64_t{64} << 20U);
}

}  // namespace conclave::storage
