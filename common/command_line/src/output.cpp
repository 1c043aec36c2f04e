#include "conclave/command_line/output.hpp"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "conclave/posix/signals.hpp"

namespace conclave::command_line {
namespace {

/// The errno of the first failed write; zero if none failed, or if the failure was not in this file's functions.
int first_failure = 0;

void note(int failure) {
  if (first_failure == 0) first_failure = failure;
}

bool has_reader() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return poll(&output, 1, 0) <= 0 || (output.revents & POLLERR) == 0;
}

}  // namespace

void write_output(std::string_view bytes) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), stdout) != bytes.size()) note(errno);
}

bool flush_output() {
  if (std::fflush(stdout) != 0) note(errno);
  return first_failure == 0 && std::ferror(stdout) == 0;
}

int finish_output(const std::string& program, int code) {
  if (flush_output()) return code;
  if (first_failure == EPIPE || (first_failure == 0 && !has_reader())) {
    signal(SIGPIPE, SIG_DFL);
    posix::unblock_signals({SIGPIPE});
    raise(SIGPIPE);
  }
  std::fprintf(stderr, "%s: cannot write to standard output%s%s\n", program.c_str(), first_failure == 0 ? "" : ": ",
               first_failure == 0 ? "" : std::strerror(first_failure));
  return code == 0 ? 1 : code;
}

std::string shell_word(std::string_view text) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:,=@%+";
  if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

}  // namespace conclave::command_line
