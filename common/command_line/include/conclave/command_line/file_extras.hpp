#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/command_line/settings.hpp"

namespace CLI {  // NOLINT(readability-identifier-naming): of CLI11
class App;
}

/// For programs that read files of NAME=VALUE. Unlike a TOML file, such a file also has variables for the commands that the
/// program runs, and lines whose meaning is in doubt.
namespace conclave::command_line {

struct Sources;

struct FileExtras {
  /// The variables of a file of the kind `variables`, except those whose value only a shell could tell.
  std::map<std::string, std::string> variables;
  /// The wrong values that systemd makes of some lines. If the environment has such a value, it must not override the file.
  std::map<std::string, std::string> misread;
  std::vector<std::string> warnings;  ///< "FILE:LINE: NAME: cause"
};

/// These add to `extras`, and are otherwise like the functions of the same names in settings.hpp and parse.hpp.
[[nodiscard]] Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known,
                                             FileExtras& extras);
[[nodiscard]] Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind,
                                              const KnownSettings& known, FileExtras& extras);
void parse(CLI::App& app, const std::vector<std::string>& words, Sources& sources, FileExtras& extras);

/// Prints the warnings on standard error, and sets the variables that this process lacks, so that its commands inherit them.
/// Call it before any thread starts, because it changes the environment.
void apply_extras(const std::string& program, const FileExtras& extras);

}  // namespace conclave::command_line
