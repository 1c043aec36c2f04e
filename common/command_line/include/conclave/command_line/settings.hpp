#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/base/result.hpp"

/// How all our programs read settings from files: each line is read or refused, none is passed over because of how it was saved.
namespace conclave::command_line {

struct Setting {
  std::vector<std::string> values;
  std::string place;  ///< "FILE:LINE: NAME", for messages
};
/// By the flag that each sets, without its dashes.
using Settings = std::map<std::string, Setting>;

/// What a program can be told. Letter case does not matter in the names of a file, nor whether words are joined by "-" or "_".
struct KnownSettings {
  std::vector<std::string> flags = {};                         ///< without their dashes
  std::string prefix = {};                                     ///< of their variables in the environment, such as "LOCKSMITHD_"
  std::vector<std::pair<std::string, std::string>> also = {};  ///< other names, with the flags that they mean
  std::vector<std::string> foreign = {};                       ///< names of other programs that look like ours
  std::vector<std::string> commands = {};                      ///< flags whose values are for a shell, which has its own comments
};

enum class FileKind : std::uint8_t {
  toml,
  variables,  ///< lines of NAME=VALUE, as of the environment; names of other programs are passed over
  by_name,    ///< TOML if the file's name ends in .toml
};

/// "LOCKSMITHD_HEALTH_HOLD" for "LOCKSMITHD_" and "health-hold".
[[nodiscard]] std::string variable_name(const std::string& prefix, std::string flag);

/// Errors: io_error if the file cannot be read; malformed and invalid_argument with file, line and cause.
[[nodiscard]] Result<Settings> read_settings(const std::string& path, FileKind kind, const KnownSettings& known);
/// The same of a text that was read already.
[[nodiscard]] Result<Settings> parse_settings(std::string_view bytes, const std::string& path, FileKind kind,
                                              const KnownSettings& known);

/// A message about a flag that a file has set, with its place: "--zone: ..." becomes "FILE:LINE: --zone: ...".
[[nodiscard]] std::string with_place(const Settings& settings, std::string message);

}  // namespace conclave::command_line
