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
  /// After parsing `words`: prints a warning if their --user seems to be meant as the user of a job.
  void warn_of_job_user(const std::vector<std::string>& words);

  CLI::App app;
  command_line::Sources sources;
  GlobalFlags flags;
  Verb verb;
};

}  // namespace conclave::scheduler
