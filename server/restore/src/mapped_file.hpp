#pragma once

#include <ctime>
#include <filesystem>
#include <memory>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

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
  /// Whether a program that ignores the lock, such as cp, has written to it since it was opened.
  [[nodiscard]] bool has_changed() const;

 private:
  explicit MappedFile(int descriptor) : descriptor_(descriptor) {}

  int descriptor_;
  ByteView bytes_;
  std::timespec modified_{};
};

}  // namespace conclave::restore
