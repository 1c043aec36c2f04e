#pragma once

#include <optional>
#include <span>
#include "conclave/evidence/own_view.hpp"
#include "conclave/evidence/succession.hpp"
#include "conclave/evidence/verdict.hpp"

/// Decides whether a member may serve its data: the table "Who serves" of docs/concepts/timelines.md. The caller probes the peers
/// and reads the backup. It then records what find_rival() gives, because that must outlast a restart, and obeys judge().
/// Each `own` is a view with data.
namespace conclave::evidence {

/// What a member has found outside its own data.
struct Sightings {
  std::span<const PeerAnswer> answers{};  ///< of its peers, and of the visitors that count
  std::span<const StateCopy> backup{};
  bool may_be_electing = false;                   ///< it has lost its leader too recently to conclude that there is none
  std::optional<Rival> known{};                   ///< what it has recorded before
  Index known_commit{};                           ///< as in raft::Recovered
  std::optional<verdict::RolledBack> rollback{};  ///< the verdict for which it has closed its data
};

/// The history for which this member must stop, or else one that only raises the alarm, because it has writes which `own` lacks.
[[nodiscard]] std::optional<Rival> find_rival(const OwnView& own, const Sightings& seen);

/// The last entry of the member's timeline that the backup or a running peer shows to be committed. No shorter log may lead, even
/// if a quorum has only such logs.
[[nodiscard]] Index known_commit_in(const OwnView& own, const Sightings& seen);

/// A member that runs goes on unless something speaks against it. One that has closed its data, because a peer has rejected it or
/// on an earlier verdict, needs a reason to serve again. `answers` are responses to inquiries that were sent after the directory
/// was created.
[[nodiscard]] Verdict judge(const OwnView& own, const Sightings& seen);

/// Whether to heed a caller from an address that the member does not know. Anybody with the token can call, also a test that was
/// made from the backup, so a caller counts as a successor only if its cluster has run on this member's machine.
[[nodiscard]] bool visitor_counts(const OwnView& own, const PeerAnswer& visitor);

/// A peer that has missed changes of the membership takes a drill on retired machines for a successor. This weakens its word in
/// `copies` if it has a voter that is not among `members`, who are those of the history `own`.
void discount_hearsay(std::vector<StateCopy>& copies, const PeerAnswer& peer, const StateCopy& own,
                      const std::vector<ListedMember>& members);

/// Why the declaration in `report` keeps `name` out of the cluster; empty: it has the name, or there is none.
[[nodiscard]] std::string exclusion_of(const std::string& name, const PeerReport& report);

}  // namespace conclave::evidence
