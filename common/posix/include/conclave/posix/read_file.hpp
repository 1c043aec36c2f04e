#pragma once

#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <string>

#include "conclave/base/result.hpp"

/// Reading of files into memory. The callers word the errors, because only they know what the file is for.
namespace conclave::posix {

struct FileContents {
  std::string bytes;    ///< after an error, the bytes that were read before it
  int error = 0;        ///< the errno of the call that failed, or zero
  bool opened = false;  ///< tells an error of open() from one of read()

  /// The system's text for `error`.
  [[nodiscard]] std::string reason() const;
};

/// Reads to the end of the file, but at most `count` bytes. To detect a file that exceeds a limit, ask for one byte more.
/// `open_flags` are passed to open() in addition to O_RDONLY and O_CLOEXEC.
[[nodiscard]] FileContents read_file(const std::string& path, std::size_t count = std::string::npos, int open_flags = 0);
/// The same for a descriptor, which stays open.
[[nodiscard]] FileContents read_descriptor(int descriptor, std::size_t count);

/// The io_error "cannot ACTION PATH: REASON", for callers that have nothing more to say.
[[nodiscard]] Unexpected file_error(const char* action, const std::filesystem::path& path, int code = errno);

}  // namespace conclave::posix
