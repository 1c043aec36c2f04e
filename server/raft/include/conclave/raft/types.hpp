#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/branch_point.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/ids.hpp"
#include "conclave/base/strong_id.hpp"

namespace conclave::raft {

/// Names one write handed to the log store; ids grow by one (docs/decisions/0001-ready-with-write-ids.md).
using WriteId = StrongId<struct WriteIdTag>;
/// A value that raft carries and compares but does not understand: the engine's cluster time in milliseconds.
using Stamp = StrongId<struct StampTag>;

/// Where an entry stands. Two entries with the same id are the same entry (log matching, dissertation 3.5).
struct EntryId {
  Term term;
  Index index;
  auto operator<=>(const EntryId&) const = default;
};

/// A member as the replicated membership records it.
struct Member {
  MemberId id;
  Incarnation incarnation;     ///< zero until the first leader has learned it
  std::string name;
  std::string peer_address;    ///< HOST:PORT other members connect to
  std::string client_address;  ///< HOST:PORT clients connect to
  std::string http_address{};  ///< HOST:PORT where it serves HTTP; empty: it does not
  bool standby{};              ///< a spare: it learns, and votes only when it takes another's place
  bool replica{};              ///< a read replica: it never votes; `standby` is set too
  bool never_leads{};          ///< it leads only while no other voter can
  std::string zone{};          ///< the failure domain it runs in; empty: unknown
  bool operator==(const Member&) const = default;
};

/// What operators want of the cluster. Raft replicates it with the membership and acts on none of it.
struct ClusterSettings {
  std::uint64_t version = 0;  ///< grows by one with each change
  std::uint32_t voters = 0;   ///< zero: whoever is added and no spare
  std::uint32_t spares = 0;
  std::uint64_t replace_after_millis = 600'000;          ///< a voter silent for so long gives its place to a spare; zero: never
  std::uint64_t replace_after_start_millis = 3'600'000;  ///< the same for one not heard since the leader's process began
  std::uint64_t quota_bytes = 0;                         ///< this and what follows: zero leaves it to each member's own setting
  std::uint64_t history_retention_millis = 0;
  std::uint64_t history_bytes = 0;
  std::string backup_to{};  ///< "off": no continuous backup; this and what follows: empty or zero leaves it to each member, too
  std::string backup_endpoint{};
  std::string backup_key_file{};
  std::uint64_t backup_copy_every_millis = 0;
  std::uint64_t backup_keep_millis = 0;
  std::uint64_t max_request_bytes = 0;
  std::uint32_t max_txn_ops = 0;
  std::vector<std::string> members{};  ///< names of the members that should vote; empty: none are declared, in any role
  std::vector<std::string> spare_members{};
  std::vector<std::string> replica_members{};
  std::string leader_zone{};  ///< empty: any
  bool operator==(const ClusterSettings&) const = default;
};

/// Identifies one life of the cluster. Raft replicates it with the membership and does not interpret it.
struct Timeline {
  TimelineId id{};             ///< zero until a leader has drawn it; then it never changes
  bool founding = false;       ///< a new cluster: its first leader draws the id before the first write
  bool adopted = false;        ///< the cluster is older than its id, and so may be parts of its backup
  Revision restored_from{};    ///< revision of the state that the cluster was restored from; zero: it began empty
  std::string login_secret{};  ///< signs login tokens; must reach neither a backup nor a client
  ClusterId parent_cluster{};  ///< the cluster that conclaved restored this one from and that it replaces; zero: none
  TimelineId parent{};         ///< the timeline of that cluster
  bool recovered = false;      ///< a recovery found the parent without a quorum, and gave its silent members up
  std::string backup_place{};  ///< where the cluster has had a continuous backup; empty: nowhere, or it was turned off
  std::string loss{};          ///< what an unattended recovery lost, until an operator clears it
  BranchPoint branch{};        ///< zero if 0.3.0 or earlier stored it; then only revisions are compared
  /// How many voters the cluster had before its recovery; zero once it has had as many again.
  std::uint32_t former_voters = 0;
  bool operator==(const Timeline&) const = default;
};

/// Who takes part (dissertation 4.3, joint consensus). Sorted by id, no id twice in one list. `outgoing` is not empty just while a
/// joint change is going on: then a decision needs a majority of `voters` and one of `outgoing`.
struct Membership {
  std::vector<MemberId> voters;
  std::vector<MemberId> outgoing;
  std::vector<MemberId> learners;       ///< receive the log, do not vote
  std::vector<MemberId> learners_next;  ///< outgoing voters that become learners when the joint configuration is left
  std::vector<Member> members;          ///< one record for each id named above
  ClusterSettings settings{};
  Timeline timeline{};
  bool operator==(const Membership&) const = default;

  [[nodiscard]] bool is_joint() const { return !outgoing.empty(); }
};

struct NoOp {
  bool operator==(const NoOp&) const = default;
};
/// What an entry carries: nothing (a new leader's first entry), a batch of commands (encoded by the engine's codec), or a membership
/// that takes effect when the entry is appended.
using EntryBody = std::variant<NoOp, Bytes, Membership>;

struct Entry {
  EntryId id;
  EntryBody body;
  bool operator==(const Entry&) const = default;
};
/// Entries are immutable and shared between log, disk and network.
using EntryPtr = std::shared_ptr<const Entry>;

/// Bytes an entry counts for in flow control and limits.
[[nodiscard]] std::size_t size_of(const Entry& entry);

/// What must survive a crash beside the entries. There is no commit index here: the state store records what was applied.
struct HardState {
  Term term;
  std::optional<MemberId> vote;
  bool operator==(const HardState&) const = default;
};

/// Names a snapshot: everything up to and including `last` is in it.
struct SnapshotMeta {
  EntryId last;
  Membership membership;        ///< as of `last`
  std::uint64_t total_bytes = 0;
  bool operator==(const SnapshotMeta&) const = default;
};

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader, learner };
[[nodiscard]] std::string_view name_of(Role role);

/// One read round of one leader. Grants of another term or incarnation are not ours.
struct ReadRoundId {
  Term term;
  std::uint64_t counter = 0;
  auto operator<=>(const ReadRoundId&) const = default;
};

}  // namespace conclave::raft
