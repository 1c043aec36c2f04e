#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"

/// The syntax of files of NAME=VALUE, as locksmithd.conf(5) describes it. People write them for sh, while systemd reads them by
/// other rules and passes its result in the environment, which overrides the file.
namespace conclave::command_line {

enum class Quoting : std::uint8_t { none, double_quotes, literal };

struct Assignment {
  std::string name;
  std::string value;
  std::vector<Quoting> quoting;  ///< of each byte of `value`
  std::string written;           ///< the line after its "=", without blanks at its ends
  std::string rest;              ///< what follows a quoted value on its line
  std::string problem;           ///< why the value is ambiguous
  std::size_t line = 1;          ///< where it begins
  bool is_exported = false;
  bool is_read_by_systemd = false;
  bool is_quoted = false;  ///< the value begins with a quote
  bool is_continued = false;
  bool is_builtin = false;  ///< no assignment, but a command of sh such as "umask 022"; `name` is the command
};

[[nodiscard]] bool has_small_letter(std::string_view name);

/// `text` has only "\n" as its line ends. `is_environment_file`: a unit may name the file in EnvironmentFile=.
[[nodiscard]] Result<std::vector<Assignment>> parse_assignments(std::string_view text, const std::string& path,
                                                                bool is_environment_file);

enum class ValueKind : std::uint8_t {
  plain,
  command,  ///< a shell will run it
  flags,    ///< words of a command line; a quoted word may be a command
  foreign,  ///< of another program
};

/// The part of the file above the line that is checked.
struct LineContext {
  std::span<const Assignment> earlier;
  const std::map<std::string, std::string>& passed_on;  ///< the variables that commands will get from those lines
  std::function<bool(const std::string&)> is_setting;   ///< whether a variable belongs to this program
};

enum class Severity : std::uint8_t {
  none,
  doubtful,       ///< the value is probably what its author meant
  wrong,          ///< the value must not be used
  hides_setting,  ///< the line must not even be skipped, because it also sets one of the program's variables
};

struct Finding {
  Severity severity = Severity::none;
  std::string text = {};  ///< the cause, and what to write instead
};

struct CheckedValue {
  std::string value;
  Finding finding = {};
  std::optional<std::string> misread = {};  ///< what systemd passes instead of `value`
};

/// Decides what the author of a line meant, and how certain that is.
[[nodiscard]] CheckedValue check_assignment(const Assignment& assignment, ValueKind kind, const LineContext& context);

}  // namespace conclave::command_line
