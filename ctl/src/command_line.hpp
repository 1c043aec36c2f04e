#pragma once

#include "commands.hpp"
#include "conclave/command_line/parse.hpp"

namespace conclave::ctl {

/// What conclavectl understands on its command line, and what it was asked for there.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  GlobalFlags flags;
  Run run;
};

}  // namespace conclave::ctl
