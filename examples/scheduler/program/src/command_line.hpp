#pragma once

#include "conclave/command_line/parse.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {

/// The options of conclave-scheduler and, after parsing, their values and the chosen verb.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  GlobalFlags flags;
  Verb verb;
};

}  // namespace conclave::scheduler
