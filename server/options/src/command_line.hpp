#pragma once

#include <map>
#include <string>

#include "conclave/command_line/parse.hpp"

namespace conclave::options {

/// The flags of conclaved, and the values that they were given.
struct CommandLine {
  explicit CommandLine(const std::string& version);
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  std::string config;                        ///< the file
  std::map<std::string, std::string> given;  ///< flags without their dashes
  bool lists_options = false;
};

}  // namespace conclave::options
