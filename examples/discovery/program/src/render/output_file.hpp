#pragma once

#include <chrono>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::discovery {

/// A file that other programs read as their configuration.
struct OutputFile {
  std::string path;
  std::string check;   ///< shell command that must accept the new text, in the file $FILE, before the file changes
  std::string reload;  ///< shell command to run after a change
  std::chrono::milliseconds timeout{30'000};  ///< for each command
};

enum class Written : std::uint8_t { changed, same };

/// Replaces the file atomically and keeps its owner and mode; a new file obeys the umask. After an error the previous file is
/// still in place.
[[nodiscard]] Result<Written> write_output_file(const OutputFile& file, const std::string& text);
/// Runs the reload command, if there is one.
[[nodiscard]] Result<void> reload(const OutputFile& file);

/// Prints the change that `text` would make, as `diff -u` does.
[[nodiscard]] Result<void> print_difference(const OutputFile& file, const std::string& text);

}  // namespace conclave::discovery
