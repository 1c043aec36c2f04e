#pragma once

#include "conclave/command_line/parse.hpp"
#include "conclave/program/connection.hpp"
#include "options.hpp"

namespace conclave::locksmith::fleetlock {

/// Flag values that are validated after parsing.
struct Texts {
  std::string config;
  std::string listen = "127.0.0.1:7430";
  std::string metrics;
  program::ConnectionFlags connection{.timeout = std::chrono::seconds(10)};
};

/// The options of locksmith-fleetlock and their parsed values.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  Options options;
  Texts texts;
};

}  // namespace conclave::locksmith::fleetlock
