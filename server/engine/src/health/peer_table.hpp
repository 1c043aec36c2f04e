#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <vector>

#include "conclave/engine/config.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/next_step.hpp"
#include "conclave/raft/core.hpp"

namespace conclave::engine {

/// What this member knows of one peer. The default is a peer that it has never heard from.
struct PeerHealth {
  /// What this member has observed. It is forgotten when the peer has left the cluster.
  struct Liveness {
    bool was_heard = false;  ///< since this process began
    bool restarted = false;  ///< it responded until it closed the connection itself
    Duration silent{};
    Duration steady{};
    Index stored{};      ///< the last entry that it has acknowledged to this member
    Duration stalled{};  ///< how long it has responded without storing any of the entries that it lacks
  };
  /// Whether it stores committed entries within an election timeout. The leader times one entry after the other.
  struct Pace {
    Index awaited{};  ///< zero: none yet
    Duration waited{};
    bool keeps_up = false;
  };

  Incarnation incarnation;
  bool connected = false;
  MemberNews report;                   ///< the last one, also after the link has closed
  bool reported_while_closed = false;  ///< then the report is of the process that connects next, whatever its directory
  /// These two are as reported, but expire, so that neither a lost message nor a peer that is gone blocks writes for long.
  bool disk_full = false;
  bool disk_exhausted = false;
  Instant disk_report_expires{};
  Liveness liveness;
  Pace pace;

  /// As Health::is_unfit_to_lead(). The field on the wire is named after the first of its causes, and does not say which applies.
  [[nodiscard]] bool is_unfit_to_lead() const { return report.disk_low; }
  /// The last report of a peer that is gone does not stop writes, because the peer may be gone for good.
  [[nodiscard]] bool lacks_memory() const { return connected && report.memory_low; }
};

/// The health of every peer, from its links, its reports and its responses to Raft.
class PeerTable {
 public:
  PeerTable(const Config& config, raft::Core& core) : config_(config), core_(core) {}

  void on_connected(MemberId id, Incarnation incarnation);
  void on_closed(MemberId id, bool by_other_side);
  void on_report(MemberId id, const MemberNews& report, Instant now);
  void expire_disk_reports(Instant now);
  /// `passed` is the time since the last call.
  void update_liveness(Duration passed);

  [[nodiscard]] const PeerHealth& operator[](MemberId id) const {
    const auto found = peers_.find(id);
    return found == peers_.end() ? unknown_ : found->second;
  }
  template <class Predicate>
  [[nodiscard]] bool any(Predicate holds) const {
    return std::ranges::any_of(peers_, [&](const auto& peer) { return std::invoke(holds, peer.second); });
  }
  /// In the order of their ids.
  template <class Predicate>
  [[nodiscard]] std::vector<MemberId> select(Predicate holds) const {
    std::vector<MemberId> ids;
    for (const auto& [id, peer] : peers_)
      if (std::invoke(holds, peer)) ids.push_back(id);
    return ids;
  }
  /// The cluster as this member sees it, after it has led for the time `leading`.
  [[nodiscard]] ClusterSeen seen_as_leader(Duration leading) const;

 private:
  [[nodiscard]] bool stores_nothing(const PeerHealth& peer) const;

  const Config& config_;
  raft::Core& core_;
  std::map<MemberId, PeerHealth> peers_;
  const PeerHealth unknown_{};
};

}  // namespace conclave::engine
