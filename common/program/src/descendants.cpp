#include "conclave/program/descendants.hpp"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <optional>
#include <set>
#include <string>

#include "conclave/posix/read_file.hpp"

namespace conclave::program {
namespace {

std::string proc_of(::pid_t pid) { return "/proc/" + std::to_string(pid); }

/// The processes or threads in a directory of /proc.
std::vector<::pid_t> pids_in(const std::string& directory) {
  std::vector<::pid_t> pids;
  std::error_code gone;
  for (std::filesystem::directory_iterator entry(directory, gone), end; !gone && entry != end; entry.increment(gone))
    if (const ::pid_t pid = std::atoi(entry->path().filename().c_str()); pid > 0) pids.push_back(pid);
  return pids;
}

struct ProcessStatus {
  char state = 0;
  ::pid_t parent = 0;
  ::pid_t session = 0;
};

/// proc(5): "PID (NAME) STATE PARENT GROUP SESSION ..."; the name may contain any character.
std::optional<ProcessStatus> status_of(::pid_t pid) {
  const std::string text = posix::read_file(proc_of(pid) + "/stat").bytes;
  const std::size_t name_end = text.rfind(')');
  ProcessStatus status;
  if (name_end == std::string::npos ||
      std::sscanf(text.c_str() + name_end + 1, " %c %d %*d %d", &status.state, &status.parent, &status.session) != 3)
    return std::nullopt;
  return status;
}

/// A process whose first thread has ended shows as a zombie while its other threads run.
bool has_exited(::pid_t pid, const ProcessStatus& status) {
  return (status.state == 'Z' || status.state == 'X') && pids_in(proc_of(pid) + "/task").size() <= 1;
}

/// Reads every process of the machine, for a kernel without CONFIG_PROC_CHILDREN.
std::vector<::pid_t> search_children(::pid_t parent) {
  std::vector<::pid_t> children = pids_in("/proc");
  std::erase_if(children, [&](::pid_t pid) { return status_of(pid).value_or(ProcessStatus{}).parent != parent; });
  return children;
}

}  // namespace

std::vector<::pid_t> children_of(::pid_t parent) {
  if (::access("/proc/thread-self/children", F_OK) != 0) return search_children(parent);
  std::vector<::pid_t> children;
  for (const ::pid_t thread : pids_in(proc_of(parent) + "/task")) {  // the kernel lists children per thread
    std::string list = posix::read_file(proc_of(parent) + "/task/" + std::to_string(thread) + "/children").bytes;
    char* rest = list.data();
    while (const long child = std::strtol(rest, &rest, 10)) children.push_back(static_cast<::pid_t>(child));
  }
  return children;
}

std::vector<Descendant> descendants_of(::pid_t ancestor, const Sessions& sessions) {
  std::vector<Descendant> running;
  std::set<::pid_t> seen;
  // A process that exits after it was listed leaves its children to the ancestor, so "none" needs a second look.
  for (bool found_new = true; found_new && running.empty();) {
    found_new = false;
    for (std::vector<::pid_t> open = children_of(ancestor); !open.empty();) {
      const ::pid_t pid = open.back();
      open.pop_back();
      if (!seen.insert(pid).second) continue;
      found_new = true;
      const auto status = status_of(pid);
      if (!status || has_exited(pid, *status)) continue;
      if (sessions.empty() || std::ranges::contains(sessions, status->session)) running.push_back({pid, status->state == 'T'});
      // Also below other sessions: the keeper of a nested command has its own.
      std::ranges::copy(children_of(pid), std::back_inserter(open));
    }
  }
  return running;
}

void kill_descendants(::pid_t ancestor, const Sessions& sessions) {
  constexpr int rounds_max = 1000;
  constexpr int pause_millis = 5;
  for (int round = 0; round < rounds_max; ++round) {
    const std::vector<Descendant> left = descendants_of(ancestor, sessions);
    if (left.empty()) return;
    for (const Descendant& process : left) ::kill(process.pid, SIGKILL);
    ::poll(nullptr, 0, pause_millis);
  }
}

}  // namespace conclave::program
