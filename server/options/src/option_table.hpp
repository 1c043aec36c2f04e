#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/options/options.hpp"
#include "conclave/base/result.hpp"

namespace conclave::options {

/// One flag and, under the same name, one key of the TOML file.
struct OptionSpec {
  std::string name;          ///< without the dashes
  std::string value_name;    ///< empty: a switch; in brackets: one that may also have a value
  std::string help;          ///< also in the man page and the manual: tests/project/docs/generate.py updates them
  std::string default_text;  ///< empty: none to mention
  std::string allowed;       ///< for the message about a wrong value
  std::function<Result<void>(Options&, std::string_view)> set;
  std::string group{};  ///< its heading in the help
};

inline constexpr const char* basic_group = "Basic";
inline constexpr const char* general_group = "General";

/// All of them, in the order of the help text.
[[nodiscard]] const std::vector<OptionSpec>& option_table();

/// The error names the flag, the value and what is allowed.
[[nodiscard]] Unexpected invalid_value(const std::string& name, std::string_view value, const std::string& allowed);

/// Sets the start mode, fills in what was left out and checks what belongs together. `given` has the values that `options` was
/// made from, by their flags.
[[nodiscard]] Result<void> complete(Options& options, const std::map<std::string, std::string>& given);

}  // namespace conclave::options
