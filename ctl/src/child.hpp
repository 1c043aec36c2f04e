#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::ctl {

struct ChildOptions {
  std::vector<std::string> command;
  std::vector<std::pair<std::string, std::string>> environment;  ///< beside our own
  std::optional<std::string> input;                              ///< its standard input; else it has ours
};

/// A command that runs as it would without us: with our files, in our process group, so that a terminal and its keys, pipes and the
/// jobs of a shell treat it as they always do. It is killed when this process dies. One at a time.
class Child {
 public:
  /// Must be called first of all: notes what a command inherits. Other files, the client's, are closed in it.
  static void note_inheritance();

  [[nodiscard]] static Result<Child> start(const ChildOptions& options);
  Child(Child&& other) noexcept;
  Child& operator=(Child&& other) = delete;
  /// Kills it, with what it started, if it still runs.
  ~Child();

  /// To it and to what it started.
  void signal(int number) const;
  /// Its exit code once it has ended: 128 and the signal's number if one ended it.
  [[nodiscard]] std::optional<int> ended();
  /// Whether what it started has ended, too.
  [[nodiscard]] bool is_alone();
  /// Whether it was stopped since this was last asked.
  [[nodiscard]] bool was_stopped();
  /// Whether it or something that it started is stopped.
  [[nodiscard]] bool is_partly_stopped() const;
  /// False: there is no such program, or it may not be run; standard error says so, and the exit code is 127 or 126.
  [[nodiscard]] bool could_run() const { return could_run_; }

 private:
  Child(pid_t pid, bool could_run) : pid_(pid), could_run_(could_run) {}

  pid_t pid_ = -1;
  bool could_run_ = true;
  std::optional<int> code_;
  bool nothing_left_ = false;
};

/// Says so and returns true if there is no such program; a shell's exit code for that is `exit_not_found`.
[[nodiscard]] bool report_if_missing(const std::string& program);
inline constexpr int exit_not_found = 127;

}  // namespace conclave::ctl
