#pragma once

#include <string>
#include <vector>

#include "session.hpp"

namespace conclave::scheduler {

struct ApplyFlags {
  std::string file;
  bool dry_run = false;
  bool prune = false;
};

/// Makes the stored schedules match a file, and prints the changes. Returns the names of the schedules that it has added or
/// changed. The whole file is checked before the first write. Each schedule is then one transaction, so a second call completes one
/// that was interrupted.
[[nodiscard]] Result<std::vector<std::string>> apply_schedules(const Session& session, const ApplyFlags& flags, bool as_json);

}  // namespace conclave::scheduler
