#pragma once

#include "conclave/command_line/parse.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {

/// The options of conclave-scheduler and, after parsing, their values and the chosen verb.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  /// Reads the file that --environment-file names into `words` and `sources`; see conclave/program/environment_file.hpp.
  [[nodiscard]] Result<void> load_environment_file(std::vector<std::string>& words);
  /// After parsing `words`: options that follow the first word of a job's command, without "--" before it, were taken as this
  /// program's. Prints a warning that names them, or fails if more of the command follows.
  [[nodiscard]] Result<void> check_job_command(const std::vector<std::string>& words) const;

  CLI::App app;
  command_line::Sources sources;
  GlobalFlags flags;
  Verb verb;
};

}  // namespace conclave::scheduler
