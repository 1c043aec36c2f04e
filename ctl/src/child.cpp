#include "child.hpp"

#include <absl/strings/str_split.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <numeric>

#include "conclave/program/connection.hpp"
#include "conclave/program/process.hpp"
#include "events.hpp"

namespace conclave::ctl {
namespace {

/// Written once, before threads are.
struct Inheritance {
  std::vector<int> files;  // beyond the standard ones
  sigset_t blocked{};
};
Inheritance& inherited() {
  static Inheritance all;
  return all;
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
  const std::vector<std::string> directories = absl::StrSplit(path, ':');
  return std::ranges::any_of(directories, [&](const std::string& directory) {
    return access(((directory.empty() ? "." : directory) + "/" + command).c_str(), F_OK) == 0;
  });
}

struct ProcessEntry {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t session = 0;
  char state = 0;
};

/// proc(5): "PID (NAME) STATE PARENT GROUP SESSION ..."; the name may contain any character.
std::optional<ProcessEntry> entry_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string text;
  std::getline(file, text, '\0');  // unlike an iterator, it does not throw when the process ends between open and read
  const std::size_t name_end = text.rfind(')');
  ProcessEntry entry{pid, 0, 0, 0};
  int group = 0;
  if (name_end == std::string::npos ||
      std::sscanf(text.c_str() + name_end + 1, " %c %d %d %d", &entry.state, &entry.parent, &group, &entry.session) != 4)
    return std::nullopt;
  return entry;
}

/// The names in a directory of /proc that are positive numbers.
std::vector<int> numbers_in(const char* path) {
  std::vector<int> numbers;
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir(path), closedir);
  while (const dirent* const one = directory ? readdir(directory.get()) : nullptr)
    if (const int number = std::atoi(one->d_name); number > 0) numbers.push_back(number);
  return numbers;
}

std::vector<int> possibly_open_files() {
  std::vector<int> files = numbers_in("/proc/self/fd");
  if (!files.empty()) return files;
  files.resize(1024);  // /proc is not mounted
  std::iota(files.begin(), files.end(), 0);
  return files;
}

std::vector<ProcessEntry> all_processes() {
  std::vector<ProcessEntry> all;
  for (const pid_t pid : numbers_in("/proc"))
    if (const auto entry = entry_of(pid)) all.push_back(*entry);
  return all;
}

/// The running descendants of this process in its own session or that of `leader`; daemons start other sessions. Orphans are
/// included because this process is a subreaper (prctl(2)).
std::vector<ProcessEntry> descendants(pid_t leader) {
  const std::vector<ProcessEntry> all = all_processes();
  const pid_t session = getsid(0);
  std::vector<pid_t> family = {getpid()};
  std::vector<ProcessEntry> running;
  for (std::size_t i = 0; i < family.size(); ++i) {
    for (const ProcessEntry& entry : all) {
      if (entry.parent != family[i]) continue;
      family.push_back(entry.pid);
      const bool ended = entry.state == 'Z' || entry.state == 'X';  // exited but not yet reaped
      if (!ended && (entry.session == session || entry.session == leader)) running.push_back(entry);
    }
  }
  return running;
}

/// In the child. Other threads may have held any lock when it was made: system calls only, no allocation.
int restore_inheritance() {
  for (const int file : inherited().files) fcntl(file, F_SETFD, 0);
  signal(SIGPIPE, SIG_DFL);
  return pthread_sigmask(SIG_SETMASK, &inherited().blocked, nullptr);
}

}  // namespace

void Child::note_inheritance() {
  inherited().files = possibly_open_files();
  std::erase_if(inherited().files, [](int file) { return file <= STDERR_FILENO || fcntl(file, F_GETFD) != 0; });
  pthread_sigmask(SIG_SETMASK, nullptr, &inherited().blocked);
}

bool report_if_missing(const std::string& program) {
  if (program.find('/') == std::string::npos ? is_found(program) : access(program.c_str(), F_OK) == 0) return false;
  program::print_error("conclavectl", "cannot run '" + program + "': command not found");
  return true;
}

Result<Child> Child::start(const ChildOptions& options) {
  const int input = options.input ? file_of(*options.input) : program::inherited;
  if (options.input && input < 0)
    return fail(Errc::io_error, "cannot start the command: no memory or file descriptor is left for its standard input");
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // so that what the command leaves behind stays ours
  int reason = 0;
  const auto pid = program::spawn({.command = options.command,
                                   .variables = {options.environment.begin(), options.environment.end()},
                                   .input = input,
                                   .group = program::ProcessGroup::same,
                                   .die_with_parent = true,
                                   .reset_ignored_signals = false,
                                   .before_exec = restore_inheritance},
                                  &reason);
  if (input >= 0) close(input);
  if (pid) return Child(*pid, true);
  // A lack of resources is this program's failure. Any other gets the exit code that a shell gives.
  if (reason == EAGAIN || reason == ENOMEM || reason == EMFILE || reason == ENFILE) return fail(pid.error());
  const std::string& name = options.command.front();
  const bool missing = reason == ENOENT || !is_found(name);
  program::print_error("conclavectl", missing ? "cannot run '" + name + "': command not found" : pid.error().context);
  Child failed(-1, false);
  failed.code_ = missing ? exit_not_found : 126;
  return failed;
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
  const auto started = descendants(pid_);  // before it hears: what it then starts to clean up is not meant
  if (!code_) kill(pid_, number);
  for (const ProcessEntry& process : started)
    if (process.pid != pid_) kill(process.pid, number);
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

bool Child::is_partly_stopped() const {
  // Descendants count because a parent that waits in vfork(2) cannot be stopped.
  return std::ranges::any_of(descendants(pid_), [](const ProcessEntry& process) { return process.state == 'T'; });
}

bool Child::was_stopped() {
  siginfo_t info{};
  return !code_ && waitid(P_PID, static_cast<id_t>(pid_), &info, WSTOPPED | WNOHANG) == 0 && info.si_pid == pid_;
}

}  // namespace conclave::ctl
