#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Words in a form that CLI11 leaves alone: a mark goes before what it would change, and is taken away before anybody sees the
/// word.
namespace conclave::command_line {

struct Marked {
  std::vector<std::string> words;
  CLI::App* verb = nullptr;          ///< that the words are for
  std::optional<int> before_dashes;  ///< how many of them stand before "--" and belong to no option; nothing: there is no "--"
};
/// An option that takes several values at a time is named before each of them. `app` is as it was declared.
[[nodiscard]] Marked with_marks(CLI::App& app, const std::vector<std::string>& words);
[[nodiscard]] std::string value_with_mark(std::string_view value);
[[nodiscard]] std::string without_mark(std::string word);

}  // namespace conclave::command_line
