#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/base/result.hpp"

/// Settings files of all programs. Each line is either read or rejected; none is skipped because of its encoding or line ending.
namespace conclave::command_line {

struct Setting {
  std::vector<std::string> values;
  std::string place;            ///< "FILE:LINE: NAME", for messages
  bool is_string_list = false;  ///< a TOML array of strings, which may be empty
};
/// Keyed by flag name, without dashes.
using Settings = std::map<std::string, Setting>;

/// The settings that a program accepts. Names in a file are case-insensitive, and "-" equals "_".
struct KnownSettings {
  std::vector<std::string> flags = {};                         ///< without their dashes
  std::string prefix = {};                                     ///< of their variables in the environment, such as "LOCKSMITHD_"
  std::vector<std::pair<std::string, std::string>> also = {};  ///< other names, with the flags that they mean
  std::vector<std::string> foreign = {};                       ///< names of other programs that look like ours
  std::vector<std::string> commands = {};                      ///< flags whose values are for a shell, which has its own comments
};

enum class FileKind : std::uint8_t {
  toml,
  variables,  ///< lines of NAME=VALUE, as of the environment; variables of other programs are ignored
  by_name,    ///< TOML if the file's name ends in .toml
};

/// "LOCKSMITHD_HEALTH_HOLD" for "LOCKSMITHD_" and "health-hold".
[[nodiscard]] std::string variable_name(const std::string& prefix, std::string flag);

/// Errors: io_error if the file cannot be read; malformed and invalid_argument with file, line and cause.
[[nodiscard]] Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known);
/// The same for a file's content.
[[nodiscard]] Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind,
                                              const KnownSettings& known);

/// Adds the origin to a message about a flag that one of `settings` has set: "--zone: ..." becomes "FILE:LINE: --zone: ...".
[[nodiscard]] std::string with_place(const Settings& settings, std::string message);

/// The number of characters to add, remove, change or swap with a neighbour to turn `from` into `to` (optimal string alignment).
/// The time grows with the product of the lengths, and the memory with the length of `to`: pass the known name as `to`.
[[nodiscard]] std::size_t edit_distance(std::string_view from, std::string_view to);

}  // namespace conclave::command_line
