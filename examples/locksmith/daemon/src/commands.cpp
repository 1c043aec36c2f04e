#include "commands.hpp"

#include <sys/wait.h>

#include "conclave/program/process.hpp"

namespace conclave::locksmith::daemon {

Ran run_command(const std::string& command, const std::map<std::string, std::string>& variables, milliseconds timeout,
                const std::stop_token& stop) {
  const auto ran = program::run({.command = {"/bin/sh", "-c", command}, .variables = variables, .die_with_parent = true},
                                {.timeout = timeout, .cancelled = [&stop] { return stop.stop_requested(); }});
  if (!ran) return {-1, ran.error().context, ran.error().code != Errc::timeout && ran.error().code != Errc::cancelled};
  if (ran->status == 0) return {0, ""};
  return {WIFEXITED(ran->status) ? WEXITSTATUS(ran->status) : 128 + WTERMSIG(ran->status), program::describe_exit(ran->status)};
}

}  // namespace conclave::locksmith::daemon
