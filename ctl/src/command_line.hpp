#pragma once

#include <optional>
#include <string>
#include <vector>

#include "commands.hpp"
#include "conclave/command_line/parse.hpp"

namespace conclave::ctl {

/// The verbs and options of conclavectl, and the result of parsing them.
struct CommandLine {
  /// With `words`, it leaves out verbs that are not among them. It then parses those words as it would with all verbs.
  explicit CommandLine(const std::optional<std::vector<std::string>>& words = std::nullopt);
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  CLI::App app;
  GlobalFlags flags;
  Run run;
};

}  // namespace conclave::ctl
