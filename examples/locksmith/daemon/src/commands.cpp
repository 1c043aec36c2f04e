#include "commands.hpp"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "conclave/command_line/text.hpp"
#include "conclave/program/process.hpp"

namespace conclave::locksmith::daemon {
namespace {

Ran outcome_of(const Result<program::Finished>& ran) {
  if (!ran) return {-1, ran.error().context, ran.error().code != Errc::timeout && ran.error().code != Errc::cancelled};
  if (ran->status == 0) return {0, ""};
  return {WIFEXITED(ran->status) ? WEXITSTATUS(ran->status) : 128 + WTERMSIG(ran->status), program::describe_exit(ran->status)};
}

/// A pipe or a file for the output of a command, of which it keeps only the end.
class OutputTail {
 public:
  explicit OutputTail(bool quiet) : quiet_(quiet) {
    if (pipe2(ends_.data(), O_CLOEXEC) == 0) fcntl(ends_[0], F_SETFL, O_NONBLOCK);
  }
  explicit OutputTail(const std::filesystem::path& log) : quiet_(false) {
    ends_[1] = open(log.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    ends_[0] = open(log.c_str(), O_RDONLY | O_CLOEXEC);
    lseek(ends_[0], 0, SEEK_END);
  }
  OutputTail(const OutputTail&) = delete;
  OutputTail& operator=(const OutputTail&) = delete;
  ~OutputTail() {
    for (const int end : ends_)
      if (end >= 0) close(end);
  }
  /// program::inherited if there is no pipe.
  [[nodiscard]] int write_end() const { return ends_[1]; }

  /// Reads as much as a pipe holds and no more, so that a command that never stops writing still meets its timeout.
  void read_some() {
    std::string bytes(pipe_bytes, '\0');
    const ssize_t count = ends_[0] < 0 ? 0 : read(ends_[0], bytes.data(), bytes.size());
    if (count <= 0) return;
    bytes.resize(static_cast<std::size_t>(count));
    if (!quiet_) std::fwrite(bytes.data(), 1, bytes.size(), stderr);
    tail_ += bytes;
    if (tail_.size() > tail_bytes_max) tail_.erase(0, tail_.size() - tail_bytes_max);
  }

  /// Reads what is left when the command has ended. Of a file, that may be much more than a pipe holds.
  void read_end() {
    if (const off_t at = lseek(ends_[0], 0, SEEK_CUR); at >= 0)
      lseek(ends_[0], std::max(at, lseek(ends_[0], 0, SEEK_END) - static_cast<off_t>(pipe_bytes)), SEEK_SET);
    read_some();
  }

  [[nodiscard]] std::string last_line() const {
    const std::string text = tail_.substr(0, tail_.find_last_not_of(" \t\r\n") + 1);
    return terminal::clean(text.substr(text.rfind('\n') + 1));
  }

 private:
  static constexpr std::size_t pipe_bytes = 64 * 1024;
  static constexpr std::size_t tail_bytes_max = 400;
  bool quiet_;
  std::array<int, 2> ends_{program::inherited, program::inherited};
  std::string tail_;
};

Ran run_into(OutputTail& output, std::vector<std::string> command, const std::map<std::string, std::string>& variables,
             milliseconds timeout, const std::stop_token& stop, const std::function<void(const std::string&)>& on_line) {
  const auto poll = [&] {
    output.read_some();
    if (on_line) on_line(output.last_line());
    return stop.stop_requested();
  };
  Ran ran = outcome_of(program::run({.command = std::move(command),
                                     .variables = variables,
                                     .output = output.write_end(),
                                     .errors = output.write_end(),
                                     .die_with_parent = true},
                                    {.timeout = timeout, .cancelled = poll}));
  output.read_end();
  ran.last_line = output.last_line();
  if (!ran.ok() && !ran.last_line.empty()) ran.detail += ": " + ran.last_line;
  return ran;
}

}  // namespace

Ran run_command(const std::string& command, const std::map<std::string, std::string>& variables, milliseconds timeout,
                const std::stop_token& stop) {
  return outcome_of(program::run({.command = {"/bin/sh", "-c", command}, .variables = variables, .die_with_parent = true},
                                 {.timeout = timeout, .cancelled = [&stop] { return stop.stop_requested(); }}));
}

Ran run_explained(std::vector<std::string> command, const std::map<std::string, std::string>& variables, milliseconds timeout,
                  const std::stop_token& stop, bool quiet, const std::function<void(const std::string&)>& on_line) {
  OutputTail output(quiet);
  return run_into(output, std::move(command), variables, timeout, stop, on_line);
}

Ran run_logged(std::vector<std::string> command, const std::map<std::string, std::string>& variables, milliseconds timeout,
               const std::stop_token& stop, const std::filesystem::path& log,
               const std::function<void(const std::string&)>& on_line) {
  OutputTail output(log);
  return run_into(output, std::move(command), variables, timeout, stop, on_line);
}

}  // namespace conclave::locksmith::daemon
