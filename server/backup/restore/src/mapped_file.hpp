#pragma once

#include <ctime>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"
#include "mapping_guard.hpp"

namespace conclave::restore {

/// A regular file, mapped for reading. It holds a shared flock, which excludes a bbolt that writes the file.
class MappedFile {
 public:
  /// Errors: io_error; already_exists (another process has the file locked).
  [[nodiscard]] static Result<std::unique_ptr<MappedFile>> open(const std::filesystem::path& path);
  ~MappedFile();
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  [[nodiscard]] ByteView bytes() const { return bytes_; }
  /// Fails if a program that ignores the lock, such as cp, has written to the file since it was opened, or if a page could not be
  /// read. bytes() may then have given anything, so call this after reading and before trusting the result, even an error.
  [[nodiscard]] Result<void> check_unchanged() const;

 private:
  MappedFile(std::filesystem::path path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}

  std::filesystem::path path_;
  int descriptor_;
  ByteView bytes_;
  std::timespec modified_{};
  std::optional<MappingGuard> guard_;
};

}  // namespace conclave::restore
