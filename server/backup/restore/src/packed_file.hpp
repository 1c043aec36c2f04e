#pragma once

#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::restore {

/// Whether it is a regular file in the format of gzip or zip.
[[nodiscard]] bool is_packed(const std::filesystem::path& path);

/// The snapshot in such a file, unpacked into a file without a name in $TMPDIR or /var/tmp.
class UnpackedFile {
 public:
  /// Errors: io_error, corruption, no_space; invalid_argument if a zip file does not hold exactly one snapshot.
  [[nodiscard]] static Result<UnpackedFile> of(const std::string& packed);
  /// Valid in this process, as long as this object lives.
  [[nodiscard]] std::string path() const;

 private:
  std::shared_ptr<std::FILE> file_;
};

}  // namespace conclave::restore
