#pragma once

#include <set>
#include <string>
#include <vector>

#include "conclave/command_line/table.hpp"
#include "conclave/locksmith_core/machine_status.hpp"

/// Why a group's rollout does not go on, and the commands that lead on. The dashboard offers the same commands, and
/// tests/server/monitoring/dashboard/agreement.py compares the two.
namespace conclave::locksmith::report {

struct Advice {
  std::string command;  ///< quoted for a shell
  std::string purpose;
};

struct Finding {
  std::vector<std::string> names;  ///< of the machines that have this cause; empty if the group has it
  std::string cause;
  std::vector<Advice> advice;
  bool is_stuck = true;  ///< false while the machine may only be slow to start
};

struct Diagnosis {
  std::vector<Finding> findings;    ///< empty unless the rollout is stuck or waits for a health check
  std::set<std::string> explained;  ///< the ids of the machines in `findings`, whose cause a table need not repeat
  std::size_t omitted = 0;          ///< machines that did not fit into `findings`
  /// A sentence for each kind of trouble, which names the machines. Empty exactly if no finding is stuck.
  std::vector<std::string> problems;
};

[[nodiscard]] Diagnosis diagnose(const GroupView& group, WallMillis now);
/// Each finding after an empty line. Nothing is shortened, so that the commands can be copied.
[[nodiscard]] std::string diagnosis_text(const Diagnosis& diagnosis, const terminal::Look& look);

/// "web-1, web-2, web-3 and 4 more"
[[nodiscard]] std::string names_text(const std::vector<std::string>& names);
/// The text as one word of a shell command.
[[nodiscard]] std::string shell_word(const std::string& text);

}  // namespace conclave::locksmith::report
