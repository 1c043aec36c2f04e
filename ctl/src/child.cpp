#include "child.hpp"

#include <absl/strings/str_split.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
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
  int reason = 0;
  auto command = program::KeptCommand::start({.command = options.command,
                                              .variables = {options.environment.begin(), options.environment.end()},
                                              .input = input,
                                              .group = program::ProcessGroup::same,
                                              .reset_ignored_signals = false,
                                              .before_exec = restore_inheritance},
                                             &reason);
  if (input >= 0) close(input);
  if (command) return Child(std::move(*command));
  // A lack of resources is this program's failure. Any other gets the exit code that a shell gives.
  if (reason == EAGAIN || reason == ENOMEM || reason == EMFILE || reason == ENFILE) return fail(command.error());
  const std::string& name = options.command.front();
  const bool missing = reason == ENOENT || !is_found(name);
  program::print_error("conclavectl", missing ? "cannot run '" + name + "': command not found" : command.error().context);
  return Child(missing ? exit_not_found : 126);
}

void Child::signal(int number) {
  if (command_) command_->signal(number);
}

std::optional<int> Child::ended() { return command_ ? command_->status().transform(exit_code_of) : failure_code_; }

bool Child::is_alone() { return !command_ || command_->processes().empty(); }

bool Child::is_partly_stopped() {
  // Descendants count because a parent that waits in vfork(2) cannot be stopped.
  return command_ && std::ranges::any_of(command_->processes(), &program::Descendant::is_stopped);
}

bool Child::was_stopped() { return command_ && command_->was_stopped(); }

int exit_code_of(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : exit_of_signal + WTERMSIG(status); }

}  // namespace conclave::ctl
