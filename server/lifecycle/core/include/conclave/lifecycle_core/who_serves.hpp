#pragma once

#include <optional>
#include <span>
#include "conclave/lifecycle_core/own_view.hpp"
#include "conclave/lifecycle_core/succession.hpp"

/// The table "Who serves" of docs/concepts/timelines.md. Pure: the caller probes the peers and reads the backup.
/// Each `own` is a view with data.
namespace conclave::lifecycle {

/// What a member has found outside its own data.
struct Sightings {
  std::span<const PeerAnswer> answers{};  ///< of its peers, and of the visitors that count
  std::span<const StateCopy> backup{};
  bool may_be_electing = false;  ///< it has lost its leader too recently to conclude that there is none
  std::optional<Rival> known{};  ///< what it has recorded before
};

/// The history for which this member must stop, or else one that only raises the alarm, because it has writes which `own` lacks.
[[nodiscard]] std::optional<Rival> find_rival(const OwnView& own, const Sightings& seen);

/// A peer that has missed changes of the membership takes a drill on retired machines for a successor. This weakens its word in
/// `copies` if it has a voter that is not among `members`, who are those of the history `own`.
void discount_hearsay(std::vector<StateCopy>& copies, const PeerAnswer& peer, const StateCopy& own,
                      const std::vector<ListedMember>& members);

/// Whether to heed a caller from an address that the member does not know. Anybody with the token can call, also a test that was
/// made from the backup, so a caller counts as a successor only if its cluster has run on this member's machine.
[[nodiscard]] bool visitor_counts(const OwnView& own, const PeerAnswer& visitor);

/// Whether the peer leads the timeline of which this member is the only voter. That voter has made every change of the membership,
/// so it cannot merely lag behind one.
[[nodiscard]] bool shows_rollback(const OwnView& own, const PeerAnswer& answer);

/// Whether a quorum of its voters is there, and no voter that is there has a leader or a log that reaches `backup_end`.
[[nodiscard]] bool is_quorum_behind(const OwnView& own, std::span<const PeerAnswer> answers, Index backup_end);

}  // namespace conclave::lifecycle
