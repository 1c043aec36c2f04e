#pragma once

#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <vector>

namespace conclave::command_line {

/// The help format that parse.hpp describes.
[[nodiscard]] std::shared_ptr<CLI::FormatterBase> help_formatter();

/// The allowed values in one of CLI11's texts, such as "TEXT:{simple,json}" or "ENUM:value in {json->1,simple->0} OR {1,0}".
[[nodiscard]] std::vector<std::string> choices_in(const std::string& text);

}  // namespace conclave::command_line
