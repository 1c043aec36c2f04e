#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// Child processes. Safe to use in a program with threads.
///
///     const auto pid = program::spawn({.command = {"sleep", "60"}, .input = program::null_device, .die_with_parent = true});
///     const auto ran = program::run({.command = {"/bin/sh", "-c", hook}}, {.timeout = 30s});
///     if (ran && ran->status != 0) print("the hook " + program::describe_exit(ran->status));
namespace conclave::program {

/// For a standard stream of a child, in place of a file descriptor.
inline constexpr int inherited = -1;
inline constexpr int null_device = -2;

enum class ProcessGroup : std::uint8_t { same, own, own_session };

struct SpawnOptions {
  std::vector<std::string> command{};              ///< not empty; the program is looked up in the parent's PATH
  std::map<std::string, std::string> variables{};  ///< replace inherited ones of the same name
  bool inherit_environment = true;
  /// Redirected in the order input, errors, output, so `output = STDERR_FILENO` is the child's standard error.
  int input = inherited;
  int output = inherited;
  int errors = inherited;
  ProcessGroup group = ProcessGroup::own;  ///< with its own, kill(-pid) also reaches the child's children
  bool die_with_parent = false;            ///< the child gets SIGKILL when the calling thread ends
  bool reset_ignored_signals = true;       ///< false: they stay ignored, as nohup expects. No signal is blocked in either case
  /// Runs in the forked child just before exec, and returns 0 or an errno that fails the spawn. If the parent has other threads,
  /// it must not allocate or lock. All descriptors above 2 have O_CLOEXEC by then; it may clear that, but must not close them.
  std::function<int()> before_exec{};
};

/// Returns once the command is running; the caller must wait for it. Errors: io_error, "cannot run 'NAME': CAUSE", with the errno
/// in `*error_number` if that is given. No child remains then.
[[nodiscard]] Result<::pid_t> spawn(const SpawnOptions& options, int* error_number = nullptr);

struct RunOptions {
  std::chrono::milliseconds timeout = std::chrono::hours(24 * 365);
  std::function<bool()> cancelled{};  ///< polled while the command runs
  std::size_t capture_bytes_max = 0;  ///< if not zero, standard output and error are captured, each up to this size
  bool with_keeper = false;           ///< runs it as a KeptCommand (kept_command.hpp)
};
struct Finished {
  int status = 0;  ///< as from waitpid(); zero is success
  std::string output, errors;
};
/// Spawns the command and waits for its exit, but not for processes that it leaves behind. Errors: those of spawn(); timeout,
/// cancelled or too_large, after the command and its process group were killed.
[[nodiscard]] Result<Finished> run(SpawnOptions command, const RunOptions& options = {});

/// "exited with code 3" or "was killed by signal 9", for a status from waitpid().
[[nodiscard]] std::string describe_exit(int status);

/// The name of this machine, or `fallback` if it has none.
[[nodiscard]] std::string host_name(const std::string& fallback = "localhost");

}  // namespace conclave::program
