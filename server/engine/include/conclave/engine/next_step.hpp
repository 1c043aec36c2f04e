#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"
#include "conclave/raft/types.hpp"

/// The leader's next step towards the membership that the cluster settings call for, as a pure function of the members' state.
namespace conclave::engine {

/// A member as its leader sees it.
struct MemberSeen {
  MemberId id;
  std::string name;
  bool votes = false;
  bool standby = false;
  bool answers = false;
  bool was_heard = false;    ///< since the leader's process began
  bool restarted = false;    ///< its last silence began when its process ended; the network worked
  Duration silent{};         ///< since it answered last, or since the leader's process began; zero if it answers
  Duration steady{};         ///< how long it has responded without interruption
  std::uint64_t behind = 0;  ///< log entries that it has not confirmed
  bool replica = false;
  bool never_leads = false;
  bool unfit_to_lead = false;  ///< it is stopping, or its disk is nearly full, damaged or has stalled lately
  /// It has acknowledged no entry to this leader, so `answers` may only mean that it is connected. A learner's snapshot does not
  /// count.
  bool unconfirmed = false;
  std::string zone{};    ///< empty: unknown
  bool stalled = false;  ///< it is connected, but counts as silent because it stores no entries
  bool lags = false;     ///< it lacks committed entries, and has not lately stored such entries within an election timeout
};

struct ClusterSeen {
  MemberId leader;        ///< is among `members`, and responds
  bool changing = false;  ///< a change of the membership is not done yet
  raft::ClusterSettings wanted;
  std::vector<MemberSeen> members;
  Duration leading{};          ///< since the leader was elected
  Duration short_of_voters{};  ///< how long there have been fewer voters than wanted
  bool just_elected = false;   ///< the leader cannot have noticed yet that a connected member is silent
};

/// The spare replaces a voter, which is removed from the cluster.
struct Replace {
  MemberId gone;
  MemberId spare;
  bool operator==(const Replace&) const = default;
};
struct Promote {
  MemberId learner;
  bool operator==(const Promote&) const = default;
};
/// The voter becomes a spare.
struct Demote {
  MemberId voter;
  bool operator==(const Demote&) const = default;
};

/// The two exchange their roles.
struct Swap {
  MemberId voter;
  MemberId learner;
  bool operator==(const Swap&) const = default;
};
struct Remove {
  MemberId member;
  bool operator==(const Remove&) const = default;
};
/// The leader must give up its vote, and first its leadership.
struct HandOver {
  MemberId to;
  bool operator==(const HandOver&) const = default;
};

struct NextStep {
  std::variant<std::monostate, Replace, Promote, Demote, Swap, Remove, HandOver> change;  ///< to be made now
  std::string text;  ///< for the operator: what the leader does or waits for; empty: nothing is to do
};

/// Returns at most one change, and none that would lose quorum. A voter is replaced when it has been unreachable for the configured
/// time, a spare has caught up, and nothing suggests a network partition: every other voter has responded steadily for a while or
/// since its process restarted, or became unreachable at a very different time, or is in the same zone.
[[nodiscard]] NextStep next_step(const ClusterSeen& seen);
/// For the operator: what is amiss, although the leader can do nothing about it; empty: nothing.
[[nodiscard]] std::string remark(const ClusterSeen& seen);

/// A member that has been silent for less than this may be restarting, and raises no alarm.
inline constexpr Duration down_after = seconds(10);

/// A zone without which the voters that are not down would be no majority; empty: there is none.
[[nodiscard]] std::string zone_at_risk(const ClusterSeen& seen);

}  // namespace conclave::engine
