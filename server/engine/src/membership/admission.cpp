#include "admission.hpp"

#include <algorithm>

namespace conclave::engine {

/// The id alone proves nothing: a member that replaces a lost directory replays memberships that name its predecessor.
Admission admission_in(const raft::Membership& applied, MemberId self, Incarnation incarnation) {
  const auto own = std::ranges::find(applied.members, self, &raft::Member::id);
  if (own == applied.members.end()) return Admission::joining;
  if (own->incarnation == incarnation) return Admission::admitted;
  if (!own->incarnation.is_zero()) return Admission::joining;
  // Directories of version 0.1 lack the flag. A leader's first record has its own incarnation.
  const auto is_unrecorded = [](const raft::Member& member) { return member.incarnation.is_zero(); };
  return applied.timeline.founding || std::ranges::all_of(applied.members, is_unrecorded) ? Admission::founding
                                                                                          : Admission::joining;
}

}  // namespace conclave::engine
