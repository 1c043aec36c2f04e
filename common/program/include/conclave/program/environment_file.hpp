#pragma once

#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/command_line/parse.hpp"

/// --environment-file for programs whose systemd units take their flags from variables. systemd ignores lines such as
/// "export NAME=VALUE", so the program reads the unit's file too.
namespace conclave::program {

struct EnvironmentFileOptions {
  std::string program;                   ///< for warnings
  std::vector<std::string> verbs;        ///< those with a variable VERB_FLAGS
  std::vector<std::string> own_flags{};  ///< flags with a CONCLAVE_* variable, besides the connection flags
};

/// Declares the option. load_environment_file() acts on it before parsing.
void add_environment_file(CLI::App& app, std::string& path);

/// Reads the file that --environment-file names in `words`. Its CONCLAVE_* variables go to `sources`, and GLOBAL_FLAGS and the
/// VERB_FLAGS of the chosen verb into `words`; a variable that is set in the environment wins. A missing file is ignored. So is,
/// with a warning, a file that only root may read, because systemd has read it for the service. Errors name the file, the line and
/// the cause. It also prints warnings and passes the variables on to child processes, so call it before any thread starts.
[[nodiscard]] Result<void> load_environment_file(const EnvironmentFileOptions& options, std::vector<std::string>& words,
                                                 command_line::Sources& sources);

}  // namespace conclave::program
