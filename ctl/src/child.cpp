#include "child.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "events.hpp"
#include "processes.hpp"

namespace conclave::ctl {
namespace {

constexpr int inherited_files_max = 1024;
/// Written once, before threads are.
struct Inheritance {
  std::array<bool, inherited_files_max> files{};
  sigset_t blocked{};
};
Inheritance& inherited() {
  static Inheritance all;
  return all;
}

std::vector<std::string> environment_with(const std::vector<std::pair<std::string, std::string>>& more) {
  std::vector<std::string> all;
  for (char** one = environ; *one != nullptr; ++one) {
    const std::string_view text(*one);
    const auto replaced = [&](const auto& pair) { return text.starts_with(pair.first + "="); };
    if (std::none_of(more.begin(), more.end(), replaced)) all.emplace_back(text);
  }
  for (const auto& [name, value] : more) all.push_back(name + "=" + value);
  return all;
}

std::vector<char*> pointers(const std::vector<std::string>& texts) {
  std::vector<char*> list;
  for (const std::string& text : texts) list.push_back(const_cast<char*>(text.c_str()));
  list.push_back(nullptr);
  return list;
}

/// A file without a name that holds `text`: it is read whole however slowly, and nobody has to write it meanwhile.
int file_of(const std::string& text) {
  const int file = memfd_create("input", MFD_CLOEXEC);
  std::size_t at = 0;
  while (file >= 0 && at < text.size()) {
    const ssize_t written = write(file, text.data() + at, text.size() - at);
    if (written < 0) {
      close(file);
      return -1;
    }
    at += static_cast<std::size_t>(written);
  }
  if (file >= 0) lseek(file, 0, SEEK_SET);
  return file;
}

/// Whether there is such a file at all. execvp tells of a directory in PATH that may not be searched as if the command were there.
bool is_found(const std::string& command) {
  const char* const path = std::getenv("PATH");
  if (path == nullptr || command.find('/') != std::string::npos) return true;
  std::string_view rest = path;
  while (true) {
    const std::string directory(rest.substr(0, rest.find(':')));
    if (access(((directory.empty() ? "." : directory) + "/" + command).c_str(), F_OK) == 0) return true;
    if (rest.size() == directory.size()) return false;
    rest.remove_prefix(directory.size() + 1);
  }
}

struct Launch {
  std::vector<char*> words;
  std::vector<char*> environment;
  int input = -1;
  int failed = -1;  ///< to be written to if it cannot be run
  pid_t parent = 0;
  bool found = true;
};

void say(const char* text) { [[maybe_unused]] const auto written = write(STDERR_FILENO, text, std::strlen(text)); }

/// In the child. Other threads may have held any lock when it was made: system calls only, no allocation.
[[noreturn]] void become(const Launch& launch) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != launch.parent) _exit(exit_of_signal + SIGKILL);
  if (launch.input >= 0) dup2(launch.input, STDIN_FILENO);
  for (int file = STDERR_FILENO + 1; file < inherited_files_max; ++file)
    if (!inherited().files[static_cast<std::size_t>(file)] && file != launch.failed) close(file);
  signal(SIGPIPE, SIG_DFL);
  pthread_sigmask(SIG_SETMASK, &inherited().blocked, nullptr);
  execvpe(launch.words.front(), launch.words.data(), launch.environment.data());
  const int reason = errno;
  [[maybe_unused]] const auto told = write(launch.failed, "", 1);
  const bool missing = reason == ENOENT || !launch.found;
  say("conclavectl: cannot run '");
  say(launch.words.front());
  say("': ");
  say(missing ? "there is no such command" : strerrordesc_np(reason));
  say("\n");
  _exit(missing ? 127 : 126);
}

}  // namespace

void Child::note_inheritance() {
  for (int file = 0; file < inherited_files_max; ++file)
    inherited().files[static_cast<std::size_t>(file)] = fcntl(file, F_GETFD) >= 0;
  pthread_sigmask(SIG_SETMASK, nullptr, &inherited().blocked);
}

Result<Child> Child::start(const ChildOptions& options) {
  const std::vector<std::string> environment = environment_with(options.environment);
  Launch launch{pointers(options.command), pointers(environment), -1, -1, getpid(), is_found(options.command.front())};
  if (options.input) {
    launch.input = file_of(*options.input);
    if (launch.input < 0) return fail(Errc::io_error, "no room for the command's input");
  }
  int failure[2] = {-1, -1};
  if (pipe2(failure, O_CLOEXEC) != 0) return fail(Errc::io_error, "no room for another pipe");
  launch.failed = failure[1];
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // so that what the command leaves behind stays ours
  const pid_t pid = fork();
  if (pid == 0) become(launch);
  if (launch.input >= 0) close(launch.input);
  close(failure[1]);
  char byte = 0;
  const bool could_run = pid < 0 || read(failure[0], &byte, 1) != 1;  // ends when the command has begun
  close(failure[0]);
  if (pid < 0) return fail(Errc::io_error, "cannot start the command");
  return Child(pid, could_run);
}

Child::Child(Child&& other) noexcept
    : pid_(std::exchange(other.pid_, -1)), could_run_(other.could_run_), code_(other.code_), nothing_left_(other.nothing_left_) {}

Child::~Child() {
  if (pid_ <= 0 || ended()) return;
  signal(SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void Child::signal(int number) const {
  const std::vector<pid_t> started = descendants(pid_);  // before it hears: what it then starts to clean up is not meant
  if (!code_) kill(pid_, number);
  for (const pid_t pid : started)
    if (pid != pid_) kill(pid, number);
}

std::optional<int> Child::ended() {
  int status = 0;
  pid_t pid = 0;
  // Whatever ended is taken: what the command left behind is a child of this process, too.
  while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
    if (pid == pid_) code_ = WIFEXITED(status) ? WEXITSTATUS(status) : exit_of_signal + WTERMSIG(status);
  nothing_left_ = pid < 0 && errno == ECHILD;
  return code_;
}

bool Child::is_alone() { return nothing_left_ || descendants(pid_).empty(); }

bool Child::is_partly_stopped() const { return is_any_stopped(pid_); }

bool Child::was_stopped() {
  siginfo_t info{};
  return !code_ && waitid(P_PID, static_cast<id_t>(pid_), &info, WSTOPPED | WNOHANG) == 0 && info.si_pid == pid_;
}

}  // namespace conclave::ctl
