#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace conclave::command_line {

/// Supplies completions that only a running cluster knows. `what` names a positional option ("KEY") or a flag ("--group") of the
/// command `verbs`, such as "member remove"; `begun` is the prefix typed so far. Earlier flags have been applied.
using KnownValues =
    std::function<std::vector<std::string>(const std::string& verbs, const std::string& what, const std::string& begun)>;

/// Serves the shell completions (completions/). If the first argument is "__complete", returns the candidates for the last one,
/// one per line, each followed by a tab and its help text if it has one. parse() handles such a request too; call this before it
/// only to offer `values` as well.
[[nodiscard]] std::optional<std::string> completions(CLI::App& app, const std::vector<std::string>& words,
                                                     const KnownValues& values = {});

/// Prints the completions. Returns false if the arguments are not a completion request.
[[nodiscard]] bool complete(CLI::App& app, const std::vector<std::string>& words, const KnownValues& values = {});

}  // namespace conclave::command_line
