#include "processes.hpp"

#include <dirent.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>

namespace conclave::ctl {
namespace {

struct ProcessEntry {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t session = 0;
  char state = 0;
};

/// proc(5): "PID (NAME) STATE PARENT GROUP SESSION ..."; the name may hold anything.
std::optional<ProcessEntry> entry_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  const std::size_t name_end = text.rfind(')');
  ProcessEntry entry{pid, 0, 0, 0};
  int group = 0;
  if (name_end == std::string::npos ||
      std::sscanf(text.c_str() + name_end + 1, " %c %d %d %d", &entry.state, &entry.parent, &group, &entry.session) != 4)
    return std::nullopt;
  return entry;
}

std::vector<ProcessEntry> all_processes() {
  std::vector<ProcessEntry> all;
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir("/proc"), closedir);
  while (const dirent* const one = directory ? readdir(directory.get()) : nullptr) {
    const auto pid = static_cast<pid_t>(std::atoi(one->d_name));
    if (pid <= 0) continue;
    if (const auto entry = entry_of(pid)) all.push_back(*entry);
  }
  return all;
}

std::vector<ProcessEntry> running_under(pid_t leader) {
  const std::vector<ProcessEntry> all = all_processes();
  const pid_t session = getsid(0);
  std::vector<pid_t> family = {getpid()};
  std::vector<ProcessEntry> running;
  for (std::size_t i = 0; i < family.size(); ++i) {
    for (const ProcessEntry& entry : all) {
      if (entry.parent != family[i]) continue;
      family.push_back(entry.pid);
      const bool ended = entry.state == 'Z' || entry.state == 'X';  // and nobody has asked for its exit code
      if (!ended && (entry.session == session || entry.session == leader)) running.push_back(entry);
    }
  }
  return running;
}

}  // namespace

std::vector<pid_t> descendants(pid_t leader) {
  std::vector<pid_t> pids;
  for (const ProcessEntry& entry : running_under(leader)) pids.push_back(entry.pid);
  return pids;
}

bool is_any_stopped(pid_t leader) {
  const std::vector<ProcessEntry> all = running_under(leader);
  return std::any_of(all.begin(), all.end(), [](const ProcessEntry& entry) { return entry.state == 'T'; });
}

}  // namespace conclave::ctl
