#pragma once

#include <map>
#include <string>
#include <vector>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/connection.hpp"
#include "options.hpp"

namespace conclave::locksmith::daemon {

/// The options of locksmithd and their parsed values.
struct CommandLine {
  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  program::ConnectionFlags connection;
  std::string config, environment_file;
  std::map<std::string, std::vector<std::string>> given;  ///< values of all other options, by name without dashes
};

}  // namespace conclave::locksmith::daemon
