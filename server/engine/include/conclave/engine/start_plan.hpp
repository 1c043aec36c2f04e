#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/peer_report.hpp"
#include "conclave/engine/founders.hpp"

/// How a member with an empty data directory decides to found a cluster, to join one, or to wait (conclaved --members). Pure: the
/// caller asks the peers and carries out the steps. docs/decisions/0120-timelines-and-one-way-to-start.md gives the reasons.
namespace conclave::engine {

/// What came of asking one peer.
struct PeerAnswer {
  std::string name;
  std::string failure{};  ///< why there is no answer; empty: there is one, and the rest counts
  ClusterId cluster{};
  TimelineId timeline{};
  Incarnation incarnation{};        ///< the peer's
  Incarnation known_incarnation{};  ///< the asker's, as the peer's membership has it; zero: none
  Index membership_index{};
  std::optional<PeerReport> report{};  ///< nothing: the peer has an older program
};

/// What a member with data tells `asker`. `leads`: it leads and `membership` is committed. `connected`: it has a link from `asker`.
[[nodiscard]] PeerReport report_to(MemberId asker, const raft::Membership& membership, bool leads, bool connected);

namespace start {

struct Wait {
  std::string reason;  ///< for the operator: for whom or what, and what to do
};
/// Create the first data directory of a new cluster. The other founders then find themselves in its membership.
struct Found {
  ClusterId cluster;
  raft::Membership membership;   ///< with the incarnation of every founder
  Index backup_index{};          ///< a restored state must reach this far, because...
  std::string backup_seen_by{};  ///< ...this member sees a backup that does
};
/// Create a data directory for a cluster that expects it.
struct Join {
  ClusterId cluster;
  raft::Membership bootstrap;
  Index let_in_at{};  ///< the cluster's membership had this member by that index
};
/// Ask the cluster, as a client, to add this member as a learner; then ask the peers again.
struct RequestPlace {
  ClusterId cluster;
  std::vector<std::string> endpoints;
  bool replace = false;  ///< its name is taken by a directory that is lost: remove that member first
  bool standby = false;  ///< that member was a spare
};
using Step = std::variant<Wait, Found, Join, RequestPlace>;

}  // namespace start

class StartPlan {
 public:
  struct Options {
    std::string token;
    std::string name;
    /// Of the directory to come. It must survive a restart and be lost with the disk, and never serve a second directory.
    Incarnation incarnation;
    std::vector<Founder> members;  ///< sorted by name, with this member
    bool restores = false;         ///< a new cluster begins with a backup
  };
  explicit StartPlan(Options options);

  /// What this member tells others that ask. `obstacle`: why it must not found a cluster; empty: nothing.
  [[nodiscard]] PeerReport report(std::string obstacle, Index backup_index) const;
  /// Whom to ask next: the listed members, and the voters that peers have named.
  [[nodiscard]] const std::vector<Founder>& peers() const { return peers_; }
  /// `answers` has one for each of peers(), all asked after the previous call. `obstacle` as in report().
  [[nodiscard]] start::Step next(std::span<const PeerAnswer> answers, const std::string& obstacle);

 private:
  [[nodiscard]] start::Step among_running(std::span<const PeerAnswer* const> running) const;
  [[nodiscard]] start::Step among_empty(std::span<const PeerAnswer> answers, const std::string& obstacle);
  [[nodiscard]] start::Step found(std::span<const PeerAnswer> answers) const;
  [[nodiscard]] start::Step join(const PeerAnswer& answer) const;
  void learn_peers(std::span<const PeerAnswer* const> running);

  Options options_;
  std::uint64_t plan_ = 0;
  std::vector<Founder> peers_;
  std::vector<Incarnation> empty_before_;  // of all peers, if all were empty in the previous round
};

/// The membership that a joining member starts with: the voters that `report` names, without `self`. It therefore never campaigns
/// before the log has told it more.
[[nodiscard]] Result<raft::Membership> joining_membership(std::string_view token, const PeerReport& report, std::string_view self);

}  // namespace conclave::engine
