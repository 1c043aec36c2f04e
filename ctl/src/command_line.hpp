#pragma once

#include "commands.hpp"
#include "conclave/command_line/parse.hpp"

namespace conclave::ctl {

/// The verbs and options of conclavectl, and the result of parsing them.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  GlobalFlags flags;
  Run run;
};

}  // namespace conclave::ctl
