#include "conclave/program/process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/posix/signals.hpp"
#include "conclave/program/kept_command.hpp"
#include "spawn_parts.hpp"

namespace conclave::program {
namespace {

struct Pipe {
  int read_end = -1, write_end = -1;

  Pipe() = default;
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  ~Pipe() {
    for (const int end : {read_end, write_end})
      if (end >= 0) ::close(end);
  }
  [[nodiscard]] bool open() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return false;
    read_end = ends[0];
    write_end = ends[1];
    return true;
  }
};

std::vector<std::string> environment_of(const SpawnOptions& options) {
  std::vector<std::string> all;
  for (char** entry = environ; options.inherit_environment && *entry != nullptr; ++entry) {
    std::string text = *entry;
    if (!options.variables.contains(text.substr(0, text.find('=')))) all.push_back(std::move(text));
  }
  for (const auto& [name, value] : options.variables) all.push_back(name + "=" + value);
  return all;
}

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

bool redirect(int from, int to) {
  if (from == inherited) return true;
  if (from == null_device) from = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  return from >= 0 && (from == to ? ::fcntl(to, F_SETFD, 0) : ::dup2(from, to)) >= 0;
}

/// Leaves the closing to exec, because the pipe for its errno must stay open until then.
void close_others_on_exec() {
  if (::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) == 0) return;
  ::rlimit limit{};  // Linux before 5.11
  ::getrlimit(RLIMIT_NOFILE, &limit);
  for (::rlim_t file = STDERR_FILENO + 1; file < limit.rlim_cur; ++file) ::fcntl(static_cast<int>(file), F_SETFD, FD_CLOEXEC);
}

/// Runs in the child, where other threads' locks may be held forever: system calls only. Returns the errno of what failed.
int execute(const SpawnOptions& options, char* const* arguments, char* const* environment, ::pid_t parent) {
  if (options.group == ProcessGroup::own && ::setpgid(0, 0) != 0) return errno;
  if (options.group == ProcessGroup::own_session && ::setsid() < 0) return errno;
  if (options.die_with_parent && (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent)) return ESRCH;
  if (!redirect(options.input, STDIN_FILENO) || !redirect(options.errors, STDERR_FILENO) ||
      !redirect(options.output, STDOUT_FILENO))
    return errno;
  close_others_on_exec();
  // The parent's handlers must be gone before signals are unblocked: after vfork() they would run on the parent's memory.
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action{};
    if (::sigaction(number, nullptr, &action) != 0 || action.sa_handler == SIG_DFL) continue;
    if (action.sa_handler != SIG_IGN || options.reset_ignored_signals) ::signal(number, SIG_DFL);
  }
  posix::unblock_all_signals();
  if (const int failure = options.before_exec ? options.before_exec() : 0; failure != 0) return failure;
  ::execvpe(arguments[0], arguments, environment);
  return errno;
}

[[noreturn]] void exit_with_errno(int pipe, int number) {
  [[maybe_unused]] const auto written = ::write(pipe, &number, sizeof number);
  ::_exit(127);
}

/// vfork() does not copy page tables, which would stall a member with gigabytes of state. A hook may change memory, so it gets
/// fork(). posix_spawn() cannot set the parent-death signal.
[[gnu::noinline]] ::pid_t start_child(const SpawnOptions& options, char* const* arguments, char* const* environment, int pipe) {
  const ::pid_t parent = ::getpid();
  const ::pid_t child = options.before_exec ? ::fork() : ::vfork();                         // NOLINT(clang-analyzer-security.*)
  if (child == 0) exit_with_errno(pipe, execute(options, arguments, environment, parent));  // NOLINT(clang-analyzer-unix.Vfork)
  return child;
}

void drain(const Pipe& pipe, std::string& text, std::size_t bytes_max) {
  std::array<char, 4096> buffer{};
  while (pipe.read_end >= 0 && text.size() <= bytes_max) {
    const ::ssize_t count = ::read(pipe.read_end, buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

using ExitStatus = Result<std::optional<int>>;  // nothing while the command runs

/// Collects the command's output until it exits. After an error the command may still run.
Result<Finished> await_exit(const std::function<ExitStatus()>& exit_status, const Pipe& output, const Pipe& errors,
                            const RunOptions& options) {
  const auto deadline = std::chrono::steady_clock::now() + options.timeout;
  Finished finished;
  for (int pause_millis = 1;; pause_millis = std::min(pause_millis * 2, 20)) {
    const ExitStatus status = exit_status();
    if (!status) return fail(status.error());
    drain(output, finished.output, options.capture_bytes_max);
    drain(errors, finished.errors, options.capture_bytes_max);
    if (std::max(finished.output.size(), finished.errors.size()) > options.capture_bytes_max)
      return fail(Errc::too_large, "wrote more than " + std::to_string(options.capture_bytes_max) + " bytes of output");
    finished.status = status->value_or(0);
    if (status->has_value()) return finished;
    if (options.cancelled && options.cancelled()) return fail(Errc::cancelled, "was cancelled");
    if (std::chrono::steady_clock::now() >= deadline)
      return fail(Errc::timeout, "timed out after " + duration_text(options.timeout));
    std::array<::pollfd, 2> pipes{{{output.read_end, POLLIN, 0}, {errors.read_end, POLLIN, 0}}};
    ::poll(pipes.data(), pipes.size(), pause_millis);
  }
}

}  // namespace

Unexpected cannot_run(const SpawnOptions& options, int number, int* error_number) {
  if (error_number != nullptr) *error_number = number;
  return fail(Errc::io_error, "cannot run '" + options.command.front() + "': " + std::generic_category().message(number));
}

void reap(::pid_t child) {
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
}

Result<::pid_t> spawn(const SpawnOptions& options, int* error_number) {
  CONCLAVE_ASSERT(!options.command.empty());
  const std::vector<std::string> variables = environment_of(options);
  const std::vector<char*> arguments = pointers_to(options.command), environment = pointers_to(variables);
  Pipe failure;
  if (!failure.open()) return cannot_run(options, errno, error_number);
  std::optional<posix::SignalsBlocked> blocked(std::in_place);
  const ::pid_t child = start_child(options, arguments.data(), environment.data(), failure.write_end);
  int number = errno;
  blocked.reset();
  if (child < 0) return cannot_run(options, number, error_number);
  ::close(std::exchange(failure.write_end, -1));
  ::ssize_t count = 0;
  while ((count = ::read(failure.read_end, &number, sizeof number)) < 0 && errno == EINTR) {
  }
  if (count <= 0) return child;  // exec has closed the pipe
  reap(child);
  return cannot_run(options, number, error_number);
}

Result<Finished> run(SpawnOptions command, const RunOptions& options) {
  // The write ends stay open here, so only the child's exit ends the wait, even if a daemon that it started inherits them.
  Pipe output, errors;
  if (options.capture_bytes_max > 0) {
    if (!output.open() || !errors.open()) return cannot_run(command, errno);
    for (const int end : {output.read_end, errors.read_end}) ::fcntl(end, F_SETFL, O_NONBLOCK);
    command.output = output.write_end;
    command.errors = errors.write_end;
  }
  if (options.with_keeper) {
    auto kept = KeptCommand::start(std::move(command));
    if (!kept) return fail(kept.error());
    return await_exit([&]() -> ExitStatus { return kept->status(); }, output, errors, options);
  }
  const auto child = spawn(command);
  if (!child) return fail(child.error());
  ::pid_t ended = 0;
  const auto exit_status = [&]() -> ExitStatus {
    int status = 0;
    ended = ::waitpid(*child, &status, WNOHANG);
    if (ended < 0) return fail(Errc::io_error, "cannot wait for the command: " + std::generic_category().message(errno));
    return ended == 0 ? std::optional<int>() : std::optional(status);
  };
  auto finished = await_exit(exit_status, output, errors, options);
  if (ended != 0) return finished;
  if (command.group != ProcessGroup::same) ::kill(-*child, SIGKILL);
  ::kill(*child, SIGKILL);  // it may have left its group
  reap(*child);
  return finished;
}

std::string describe_exit(int status) {
  return WIFEXITED(status) ? "exited with code " + std::to_string(WEXITSTATUS(status))
                           : "was killed by signal " + std::to_string(WTERMSIG(status));
}

std::string host_name(const std::string& fallback) {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 && name[0] != '\0' ? name.data() : fallback;
}

}  // namespace conclave::program
