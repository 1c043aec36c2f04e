#pragma once

#include "commands.hpp"
#include "conclave/command_line/parse.hpp"

namespace conclave::locksmith::ctl {

/// A verb that needs no cluster. Returns the exit code.
using Early = std::function<int()>;

/// The options and verbs of locksmithctl, and their parsed values.
struct CommandLine {
  explicit CommandLine(const Ports& ports);
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  GlobalFlags flags;
  Verb run;
  Early early;
};

}  // namespace conclave::locksmith::ctl
