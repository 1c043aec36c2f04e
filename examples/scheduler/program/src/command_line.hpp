#pragma once

#include "conclave/command_line/parse.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {

/// The options of conclave-scheduler and, after parsing, their values and the chosen verb.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  /// Reads the file that --environment-file names in `words`, because systemd ignores lines such as "export NAME=VALUE". Its
  /// CONCLAVE_* variables go to `sources`, and GLOBAL_FLAGS, AGENT_FLAGS, SCHEDULER_FLAGS and API_FLAGS into `words`; a variable
  /// that is set in the environment wins. A missing file is ignored. So is, with a warning, a file that only root may read, because
  /// systemd has read it for the service. Errors name the file, the line and the cause.
  [[nodiscard]] Result<void> load_environment_file(std::vector<std::string>& words);

  CLI::App app;
  command_line::Sources sources;
  GlobalFlags flags;
  Verb verb;
};

}  // namespace conclave::scheduler
