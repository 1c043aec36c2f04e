#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"

namespace conclave::locksmith::daemon {

struct Ran {
  int code = -1;       ///< of its exit; 128 and the signal that ended it; -1: it did not start, or was stopped
  std::string detail;  ///< why it failed, for people; empty if it did not
  bool ended = true;   ///< by itself, or did not start; else it was stopped in the middle
  std::string last_line{};  ///< of its output; only from run_explained()
  [[nodiscard]] bool ok() const { return code == 0; }
  /// The shell did not find the command, or could not execute it.
  [[nodiscard]] bool is_missing() const { return code == 126 || code == 127; }
};
/// Runs a command by /bin/sh in a process group of its own, which is killed at the deadline or when `stop` is requested; it dies
/// with this process. Its output goes where this one's goes.
[[nodiscard]] Ran run_command(const std::string& command, const std::map<std::string, std::string>& variables, milliseconds timeout,
                              const std::stop_token& stop);
/// The same for a program and its arguments, whose last line of output becomes part of `detail` if it fails. `quiet`: the output is
/// not passed on, as suits a check that runs every minute. `on_line` is told the last line while the program runs.
[[nodiscard]] Ran run_explained(std::vector<std::string> command, const std::map<std::string, std::string>& variables,
                                milliseconds timeout, const std::stop_token& stop, bool quiet,
                                const std::function<void(const std::string&)>& on_line = {});
/// As run_explained(), but the output is also appended to the file `log`, and goes through no pipe. A server that the command
/// leaves running would die of a closed pipe.
[[nodiscard]] Ran run_logged(std::vector<std::string> command, const std::map<std::string, std::string>& variables,
                             milliseconds timeout, const std::stop_token& stop, const std::filesystem::path& log,
                             const std::function<void(const std::string&)>& on_line);

}  // namespace conclave::locksmith::daemon
