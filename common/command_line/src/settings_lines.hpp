#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"

/// The two forms of a file of settings, before anybody looks at the names.
namespace conclave::command_line {

struct SettingsLine {
  std::string name;
  std::vector<std::string> values;
  std::size_t line = 1;
  bool is_quoted = false;  ///< of variables: in the file
};

/// `path`: for messages.
[[nodiscard]] Result<std::vector<SettingsLine>> lines_of_toml(std::string_view text, const std::string& path);
[[nodiscard]] Result<std::vector<SettingsLine>> lines_of_variables(std::string_view text, const std::string& path);

[[nodiscard]] inline Unexpected wrong_line(const std::string& path, std::size_t line, const std::string& cause) {
  return fail(Errc::invalid_argument, path + ":" + std::to_string(line) + ": " + cause);
}

}  // namespace conclave::command_line
