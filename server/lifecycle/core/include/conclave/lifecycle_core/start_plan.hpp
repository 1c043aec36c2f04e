#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "conclave/engine/initial_members.hpp"
#include "conclave/lifecycle_core/start_mode.hpp"
#include "conclave/peering/inquiry.hpp"

/// How a member with an empty data directory decides to bootstrap a cluster, to join one, or to wait. Pure: the caller probes
/// the peers and executes the steps. docs/decisions/0120-timelines-and-one-way-to-start.md gives the reasons.
namespace conclave::lifecycle {

using engine::InitialMember;
using peering::PeerAnswer;

/// The token to join with: that of the peer which knows most of a cluster, and else `own`.
[[nodiscard]] std::string token_among(std::span<const PeerAnswer> answers, const std::string& own);

namespace start {

struct Wait {
  std::string reason;  ///< for the operator: what the member waits for, and what to do
};
/// Create the first data directory of a new cluster. The other initial members then find themselves in its membership.
struct Found {
  ClusterId cluster;
  raft::Membership membership;   ///< with the incarnation of every initial member
  Index backup_index{};          ///< a restored state must reach this far, because...
  std::string backup_seen_by{};  ///< ...this member sees a backup that does
};
/// Create a data directory for a cluster that expects it.
struct Join {
  ClusterId cluster;
  raft::Membership bootstrap;
  Index let_in_at{};  ///< the cluster's membership had this member by that index
  MemberId self{};    ///< zero: the id that follows from the name
};
/// Ask the cluster, as a client, to add this member as a learner; then probe the peers again.
struct RequestAdmission {
  ClusterId cluster;
  std::vector<std::string> endpoints;
  bool replace = false;  ///< its name is taken by a directory that is lost: remove that member first
  bool standby = false;  ///< that member was a spare or a replica
  bool replica = false;  ///< that member was a replica
  bool move = false;     ///< the cluster lists it already: set its peer address instead
};
using Step = std::variant<Wait, Found, Join, RequestAdmission>;

/// Take the list for the first members of the cluster, whose id and first membership follow from it.
struct AssumeList {};
/// The cluster that the list describes has been replaced, or has grown beyond the list: join what there is, and found nothing.
struct OnlyJoin {};
using DirectStep = std::variant<Wait, Join, RequestAdmission, AssumeList, OnlyJoin>;

}  // namespace start

class StartPlan {
 public:
  struct Options {
    std::string token;
    std::string name;
    /// The incarnation of the future directory. It must survive a restart and be lost with the disk, and never serve a second
    /// directory.
    Incarnation incarnation;
    std::vector<InitialMember> members;  ///< sorted by name. A member that is not among them only joins
    bool restores = false;               ///< a new cluster begins with a backup
    /// Unlisted members that may have a cluster to join. They found none, but must be running and empty before one is founded.
    std::vector<InitialMember> contacts{};
    /// Spares, replicas and former peers. Their silence is no obstacle to founding a cluster, but their data is.
    std::vector<InitialMember> standbys{};
    StartRules start{};
    /// Only for decide(), like the rest: the cluster has acknowledged this member's RequestAdmission.
    bool is_admitted = false;
    std::string data_dir{};
    /// Not zero: the id that follows from etcd's flags. No other cluster may list this member as a voter.
    ClusterId only_cluster{};
  };
  explicit StartPlan(Options options);

  /// This member's response to probes. `obstacle` says why it must not bootstrap a cluster, or is empty.
  [[nodiscard]] PeerReport report(std::string obstacle, Index backup_index) const;
  /// The peers to probe next: the listed members, and the voters that peers have named.
  [[nodiscard]] const std::vector<InitialMember>& peers() const { return peers_; }
  /// `answers` has one for each of peers(), all probed after the previous call. `obstacle` as in report().
  [[nodiscard]] start::Step next(std::span<const PeerAnswer> answers, const std::string& obstacle);
  /// next() without StartRules::waits_for_all: it decides on one round, and never replaces a lost member. With
  /// StartRules::admits_itself the one answer is the member list that a client gets. Errors: wrong_member or wrong_cluster if this
  /// member must not start.
  [[nodiscard]] Result<start::DirectStep> decide(std::span<const PeerAnswer> answers) const;

 private:
  [[nodiscard]] start::Step among_running(std::span<const PeerAnswer* const> running) const;
  [[nodiscard]] start::Step among_empty(std::span<const PeerAnswer> answers, const std::string& obstacle);
  [[nodiscard]] bool has_say(const PeerAnswer& answer) const;
  [[nodiscard]] start::Step found(std::span<const PeerAnswer> answers) const;
  [[nodiscard]] Result<start::Join> join(const PeerAnswer& answer) const;
  [[nodiscard]] start::Step join_or_wait(const PeerAnswer& answer) const;
  [[nodiscard]] bool is_voter_in(const PeerReport& report) const;
  [[nodiscard]] bool has_vacant_entry(const PeerAnswer& answer) const;
  [[nodiscard]] Result<start::DirectStep> decide_at_endpoint(const PeerAnswer& answer) const;
  void learn_peers(std::span<const PeerAnswer* const> running);

  Options options_;
  std::uint64_t plan_ = 0;
  std::vector<InitialMember> peers_;
  std::vector<Incarnation> empty_before_;  // of all peers, if all were empty in the previous round
};

}  // namespace conclave::lifecycle
