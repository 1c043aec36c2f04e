#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace conclave::command_line {

/// Values that only a running cluster knows. `what` is the name of a positional option ("KEY") or of a flag ("--group"), `verbs`
/// those that it belongs to, such as "member remove"; `begun` is what was typed of the value. Flags before it are set.
using KnownValues =
    std::function<std::vector<std::string>(const std::string& verbs, const std::string& what, const std::string& begun)>;

/// For the completions of shells (completions/): if the first word is "__complete", gives what may stand in place of the last one,
/// a line for each, with a tab and its meaning after it where the help has one. It comes from the same description as the help.
/// parse() answers such words by itself; call this before it only to offer `values` as well.
[[nodiscard]] std::optional<std::string> completions(CLI::App& app, const std::vector<std::string>& words,
                                                     const KnownValues& values = {});

/// The same, printed. False if the words do not ask for it.
[[nodiscard]] bool complete(CLI::App& app, const std::vector<std::string>& words, const KnownValues& values = {});

}  // namespace conclave::command_line
