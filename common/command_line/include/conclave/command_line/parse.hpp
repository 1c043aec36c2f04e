#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

/// How all our programs read their command lines: CLI11 knows the options and writes the help, and this sees to it that each word
/// arrives as it was given. CLI11 2.1 alone takes "[a,b]" for two words, drops "++", gives an option that is written "--name=" the
/// next word, reads "010" as 8, "" as 0 and "-1" as a large number.
namespace conclave::command_line {

/// Reads the words after the program's name into what the options of `app` are bound to; callbacks run. A positional option that is
/// bound to a list takes all words that are left, after "--" whatever they look like; another takes a word and, once the words that
/// must be there are, those that follow it. Call it once for each `app`. Throws what CLI::App::parse throws.
void parse(CLI::App& app, const std::vector<std::string>& words);
void parse(CLI::App& app, int argc, const char* const* argv);

/// Makes the options with these names ("--key-file", "FILE"), in `app` and all its verbs, refuse an empty value. That is what an
/// unset shell variable leaves, and it must not pass for an option that was not given. Call it before parse().
void refuse_empty(CLI::App& app, const std::vector<std::string>& names);

/// What is wrong, in one line without the program's name.
[[nodiscard]] std::string explain(const CLI::App& app, const CLI::ParseError& error);

/// Prints the help or the version that was asked for and gives 0, or on standard error what is wrong and gives 2.
[[nodiscard]] int answer(const CLI::App& app, const CLI::ParseError& error);

}  // namespace conclave::command_line
