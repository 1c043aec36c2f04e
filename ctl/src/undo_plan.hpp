#pragma once

#include <set>
#include <string>
#include <vector>

#include "conclave/backup/rollback.hpp"
#include "session.hpp"

/// Computes the writes of `undo` from the key history.
namespace conclave::ctl {

/// Both ends are included.
struct RevisionRange {
  Revision first;
  Revision last;
};
/// "812" or "812..911". Errors: invalid_argument.
[[nodiscard]] Result<RevisionRange> parse_revision_range(const std::string& text);
[[nodiscard]] std::string text_of(const RevisionRange& range);

/// Each key that the revisions changed is in exactly one of the lists, counted in `undone`, or under a prefix in `spared`.
struct UndoPlan {
  std::vector<rollback::Change> changes;  ///< in key order
  std::size_t undone = 0;                 ///< keys that already have their earlier values
  std::vector<std::string> conflicts;     ///< why a key cannot be reverted, one line for each
  std::vector<std::string> expired;       ///< likewise, for deleted keys whose lease has ended: they would be gone anyway
  std::set<std::string> spared;           ///< those of spared_prefixes() under which the revisions changed keys
  bool deletes_only = true;               ///< the revisions did nothing but delete keys on request

  [[nodiscard]] std::size_t keys() const { return changes.size() + undone + conflicts.size() + expired.size(); }
};

/// Compares the keys under `prefix` that `range` changed with their current values. The revisions exist. Errors: compacted, and the
/// client's.
[[nodiscard]] Result<UndoPlan> plan_undo(Session& session, const RevisionRange& range, const std::string& prefix);

}  // namespace conclave::ctl
