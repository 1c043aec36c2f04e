#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>
#include "conclave/base/member_list.hpp"
#include "conclave/base/state_copy.hpp"
#include "conclave/engine/first_revision.hpp"
#include "conclave/raft/types.hpp"

/// How one timeline takes the place of another. docs/decisions/0303-a-replaced-timeline-never-serves.md gives the reasons.
namespace conclave::evidence {

/// Another history of a member's cluster. The member keeps this on its disk.
struct Rival {
  std::string witness;  ///< the member or the backup that has shown it
  /// Not zero: it has replaced the member's own timeline, and has reached this revision.
  Revision successor_revision{};
  /// The successor may be a test or a mistake, so it counts only while the member finds no leader of its own timeline.
  /// Otherwise that timeline is replaced for good.
  bool is_unconfirmed = false;
  std::string reason{};  ///< for the log, and not stored; empty: a recovery

  [[nodiscard]] bool replaces() const { return !successor_revision.is_zero(); }
  bool operator==(const Rival&) const = default;
};
/// In the file, only these beginnings of the witness mark an unconfirmed successor. A member's name has no space.
inline constexpr const char* backup_witness = "the backup ";
inline constexpr const char* cluster_witness = "the cluster ";

/// The empty text stands for nothing.
[[nodiscard]] std::string encode_rival(const std::optional<Rival>& rival);
/// Errors: corruption.
[[nodiscard]] Result<std::optional<Rival>> decode_rival(const std::string& note);

/// The stronger evidence of the two, with the higher revision.
[[nodiscard]] Rival combine(const std::optional<Rival>& known, const Rival& found);

using engine::revision_margin;

/// The highest revision that any of `copies` knows to have been in use.
[[nodiscard]] Revision highest_seen_in(std::span<const StateCopy> copies);

/// Where a recovery begins. Its founder reads the clock itself, because the number orders rival recoveries before they have a
/// leader. `millis` is the wall clock, since 1970.
[[nodiscard]] Revision first_revision_after(Revision highest_seen, std::int64_t millis);

/// What a recovery takes over beside the state.
struct Succession {
  std::string token;
  ClusterId id;                             ///< of the new cluster
  ListedMember self;                        ///< its only voter
  std::vector<ListedMember> listed;         ///< --members
  std::vector<raft::Member> learners{};     ///< members that wait to join, and then need no login for it
  raft::ClusterSettings backup_settings{};  ///< those of the old cluster, for `backup_to` and `backup_endpoint`
  Incarnation incarnation{};                ///< of the new directory
  Revision highest_seen{};                  ///< in any copy
  std::string loss{};                       ///< what it loses, unless an operator has accepted that
  std::string backup_place{};               ///< as in raft::Timeline
  std::uint32_t former_voters = 0;          ///< likewise
};

}  // namespace conclave::evidence
