#include "child_process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>

#include "aws_responses.hpp"
#include "conclave/base/assert.hpp"
#include "limits.hpp"

namespace conclave::archive {
namespace {

/// Collects one output stream of a child. This process keeps the write end open, so poll() never reports a hang-up and the child's
/// exit alone ends the wait, even if it leaves a daemon behind that has inherited the pipe.
class OutputPipe {
 public:
  OutputPipe() {
    if (::pipe2(ends_.data(), O_CLOEXEC) == 0) ::fcntl(ends_[0], F_SETFL, O_NONBLOCK);
  }
  ~OutputPipe() {
    for (const int end : ends_)
      if (end >= 0) ::close(end);
  }
  OutputPipe(const OutputPipe&) = delete;
  OutputPipe& operator=(const OutputPipe&) = delete;

  void drain() {
    std::array<char, 4096> buffer{};
    while (!is_full()) {
      const ::ssize_t count = ::read(ends_[0], buffer.data(), buffer.size());
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return;
      text_.append(buffer.data(), static_cast<std::size_t>(count));
    }
  }
  [[nodiscard]] bool is_full() const { return text_.size() > settings_bytes_max; }
  [[nodiscard]] int read_end() const { return ends_[0]; }
  [[nodiscard]] int write_end() const { return ends_[1]; }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::array<int, 2> ends_{-1, -1};
  std::string text_;
};

Unexpected process_error(const std::string& what, int code) {
  return fail(Errc::io_error, what + ": " + std::generic_category().message(code));
}

/// The child inherits no socket or lock of the member and no ignored or blocked signal, and leads a process group of its own.
Result<::pid_t> spawn(std::vector<std::string>& arguments, const OutputPipe& output, const OutputPipe& errors) {
  std::vector<char*> pointers;
  pointers.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) pointers.push_back(argument.data());
  pointers.push_back(nullptr);

  ::posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, output.write_end(), STDOUT_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, errors.write_end(), STDERR_FILENO);
  ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  ::posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::sigset_t signals;
  ::sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  ::sigfillset(&signals);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

  ::pid_t child = 0;
  const int code = ::posix_spawnp(&child, pointers[0], &actions, &attributes, pointers.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (code != 0) return process_error("cannot start it", code);
  return child;
}

Unexpected kill_child(::pid_t child, Error why) {
  ::kill(-child, SIGKILL);
  ::kill(child, SIGKILL);  // it may have left its group
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  return fail(std::move(why));
}

/// Returns the wait status.
Result<int> wait_for(::pid_t child, OutputPipe& output, OutputPipe& errors, const std::atomic<bool>* over) {
  constexpr int poll_millis = 10;
  const auto deadline = std::chrono::steady_clock::now() + process_timeout;
  for (;;) {
    int status = 0;
    const ::pid_t ended = ::waitpid(child, &status, WNOHANG);
    if (ended < 0) return process_error("cannot wait for it", errno);
    output.drain();
    errors.drain();
    if (ended == child) return status;
    if (over != nullptr && over->load()) return kill_child(child, {Errc::shutting_down, {}});
    if (output.is_full() || errors.is_full()) return kill_child(child, {Errc::io_error, "it wrote too much output"});
    if (std::chrono::steady_clock::now() >= deadline)
      return kill_child(child, {Errc::io_error, "it did not finish within " + std::to_string(process_timeout.count()) + " s"});
    std::array<::pollfd, 2> pipes{{{output.read_end(), POLLIN, 0}, {errors.read_end(), POLLIN, 0}}};
    ::poll(pipes.data(), pipes.size(), poll_millis);
  }
}

}  // namespace

Result<std::string> output_of(std::vector<std::string> arguments, const std::atomic<bool>* over) {
  CONCLAVE_ASSERT(!arguments.empty());
  OutputPipe output;
  OutputPipe errors;
  if (output.read_end() < 0 || errors.read_end() < 0) return process_error("cannot create a pipe", errno);
  const auto child = spawn(arguments, output, errors);
  if (!child) return fail(child.error());
  const auto status = wait_for(*child, output, errors, over);
  if (!status) return fail(status.error());
  if (*status == 0) return output.text();
  const std::string how = WIFEXITED(*status) ? "it exited with code " + std::to_string(WEXITSTATUS(*status))
                                             : "it was killed by signal " + std::to_string(WTERMSIG(*status));
  return fail(Errc::io_error, errors.text().empty() ? how : how + ": " + printable(errors.text()));
}

}  // namespace conclave::archive
