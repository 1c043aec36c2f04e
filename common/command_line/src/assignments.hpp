#pragma once

#include <cstdint>
#include <functional>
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
  std::string rest;              ///< what follows a quoted value on its line
  std::string problem;           ///< why the value is ambiguous, which does not matter for another program's variable
  std::size_t line = 1;          ///< where it begins
  bool is_exported = false;
  bool is_read_by_systemd = false;
  bool is_quoted = false;  ///< the value begins with a quote
  bool is_continued = false;
};

/// `text` has only "\n" as its line ends. `is_environment_file`: a unit may name the file in EnvironmentFile=.
[[nodiscard]] Result<std::vector<Assignment>> parse_assignments(std::string_view text, const std::string& path,
                                                                bool is_environment_file);

enum class ValueKind : std::uint8_t {
  plain,
  command,  ///< a shell will run it
  flags,    ///< words of a command line; a quoted word may be a command
  foreign,  ///< of another program
};

/// Why the value may not be what its author meant, and what to write instead; empty if it is safe to use.
/// `is_setting` tells whether a variable belongs to this program.
[[nodiscard]] std::string ambiguity_of(const Assignment& assignment, ValueKind kind, std::span<const Assignment> earlier,
                                       const std::function<bool(const std::string&)>& is_setting);

}  // namespace conclave::command_line
