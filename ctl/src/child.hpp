#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/program/kept_command.hpp"

namespace conclave::ctl {

struct ChildOptions {
  std::vector<std::string> command;
  std::vector<std::pair<std::string, std::string>> environment;  ///< beside our own
  std::optional<std::string> input;                              ///< its standard input; else it has ours
};

/// A command that runs as it would without us: with our files, in our process group, so that a terminal and its keys, pipes and the
/// jobs of a shell treat it as they always do. It is a program::KeptCommand, and so dies with this process or this object.
class Child {
 public:
  /// Must be called first of all: notes what a command inherits. Other files, the client's, are closed in it.
  static void note_inheritance();

  [[nodiscard]] static Result<Child> start(const ChildOptions& options);

  /// To it and to what it started.
  void signal(int number);
  /// Its exit code once it has ended: 128 and the signal's number if one ended it.
  [[nodiscard]] std::optional<int> ended();
  /// Whether what it started has ended, too.
  [[nodiscard]] bool is_alone();
  /// Whether it was stopped since this was last asked.
  [[nodiscard]] bool was_stopped();
  /// Whether it or something that it started is stopped.
  [[nodiscard]] bool is_partly_stopped();
  /// False: there is no such program, or it may not be run; standard error says so, and the exit code is 127 or 126.
  [[nodiscard]] bool could_run() const { return command_.has_value(); }

 private:
  explicit Child(program::KeptCommand command) : command_(std::move(command)) {}
  explicit Child(int failure_code) : failure_code_(failure_code) {}

  std::optional<program::KeptCommand> command_;
  int failure_code_ = 0;  ///< of a command that could not run
};

/// Says so and returns true if there is no such program; a shell's exit code for that is `exit_not_found`.
[[nodiscard]] bool report_if_missing(const std::string& program);
inline constexpr int exit_not_found = 127;

/// The exit code that a shell gives for a status from waitpid().
[[nodiscard]] int exit_code_of(int status);

}  // namespace conclave::ctl
