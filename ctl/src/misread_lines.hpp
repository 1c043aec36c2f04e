#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// Refuses command lines that could be parsed, but would do something else than their author expects.
namespace conclave::ctl {

/// Makes arguments exclude each other where one of them would be ignored, in `verb` and all verbs below it.
void exclude_ignored_arguments(CLI::App& verb);

/// After `app` has parsed `words`. `lock release NAME` reads like a subcommand, but would take the lock "release" and run the
/// program NAME, so such a name needs a "--". Errors: invalid_argument.
[[nodiscard]] Result<void> check_lock_name(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace conclave::ctl
