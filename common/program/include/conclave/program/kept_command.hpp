#pragma once

#include <sys/types.h>

#include <optional>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/program/descendants.hpp"
#include "conclave/program/process.hpp"

namespace conclave::program {

/// A command that dies with this process, together with everything that it has started, except for daemons in sessions of their
/// own. The kernel's parent-death signal reaches only one process, so the command's parent is a keeper: a fork of this process that
/// outlives it and kills the rest.
///
/// The command has the files, terminal and process group that spawn() would give it. The keeper passes on the signals that the
/// command sends to its parent, and sends this process SIGCHLD when the command or one of its orphans stops or exits.
///
/// This process becomes a subreaper and collects all its children here, so it must not wait for any elsewhere. The thread that
/// calls start() owns the object.
class KeptCommand {
 public:
  /// As spawn().
  [[nodiscard]] static Result<KeptCommand> start(SpawnOptions options, int* error_number = nullptr);
  KeptCommand(KeptCommand&& other) noexcept;
  KeptCommand& operator=(KeptCommand&& other) = delete;
  /// Kills a command that still runs, with its descendants. Those of a command that has exited go on.
  ~KeptCommand();

  /// As from waitpid(), once the command has exited.
  [[nodiscard]] std::optional<int> status();
  /// Whether the command was stopped since the last call.
  [[nodiscard]] bool was_stopped();
  /// The command and its descendants, as far as they still run.
  [[nodiscard]] std::vector<Descendant> processes();
  /// Sends the signal to all of processes().
  void signal(int number);
  /// Kills all of processes(), and returns when they have exited.
  void kill();

 private:
  KeptCommand(::pid_t keeper, int reports) : keeper_(keeper), reports_(reports) {}
  void read_reports();
  /// The ancestor of all processes of the command: the keeper, or this process if the keeper was killed.
  [[nodiscard]] ::pid_t subreaper();

  ::pid_t keeper_;  ///< zero once it has exited
  int reports_;     ///< the read end of the keeper's pipe
  ::pid_t command_ = 0;
  std::optional<int> status_;
  bool was_stopped_ = false;
};

}  // namespace conclave::program
