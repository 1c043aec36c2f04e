#pragma once

#include <chrono>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::discovery {

/// A file that other programs read as their configuration.
struct OutputFile {
  std::string path;
  std::string check;   ///< command of the shell that must end with 0 before the file is changed; the new text is in the file $FILE
  std::string reload;  ///< command of the shell for afterwards
  std::chrono::milliseconds patience{30'000};  ///< for each of the two
};

enum class Written : std::uint8_t { changed, same };

/// Puts the text into the file, whole or not at all, with the owner and the mode that it had. Errors leave the last good file,
/// except one of the reload command, which says so.
[[nodiscard]] Result<Written> write_output_file(const OutputFile& file, const std::string& text);
/// Runs the reload command, if there is one.
[[nodiscard]] Result<void> reload(const OutputFile& file);

/// Prints on standard output what would change, as `diff -u` has it.
[[nodiscard]] Result<void> print_difference(const OutputFile& file, const std::string& text);

}  // namespace conclave::discovery
