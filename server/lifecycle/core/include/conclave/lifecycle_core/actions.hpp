#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>
#include "conclave/doctor/survey_plan.hpp"
#include "conclave/evidence/damage_plan.hpp"
#include "conclave/evidence/succession.hpp"
#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/lifecycle_core/start_plan.hpp"
#include "conclave/peering/member_now.hpp"

/// What a Lifecycle asks its driver to do. The `Outcome` of each action is the next event.
namespace conclave::lifecycle {

using doctor::Diagnosis;
using doctor::Findings;
using evidence::DamagedDirectory;

/// How long a probe waits for its answer.
inline constexpr Duration probe_timeout = seconds(1);

namespace action {

struct Pause {
  Duration span;
  using Outcome = std::monostate;
};

// The data directory.

/// Complete an interrupted change of the directory, and read its small files.
struct Inspect {
  struct Contents {
    std::optional<Owner> owner{};  ///< nothing: it is empty
    std::optional<StateCopy> set_aside{};
    std::string rival_note{};
    bool is_recovery_id_used = false;
    std::string peers_note{};       ///< an empty directory has one if its member has given up its data
    std::optional<Error> damage{};  ///< corruption: only `peers_note` could be read
  };
  using Outcome = Result<Contents>;
};
/// The incarnation of the next directory. An empty directory keeps it across restarts.
struct ReserveIncarnation {
  bool is_empty = true;
  using Outcome = Result<Incarnation>;
};
/// Record that Config::recovery_id must not be acted on.
struct UseRecoveryId {
  using Outcome = Result<void>;
};
/// Flush a new Inspect::Contents::rival_note.
struct Remember {
  std::string rival_note;
  using Outcome = Result<void>;
};
/// Flush a new Inspect::Contents::peers_note.
struct RecordPeers {
  std::string peers_note;
  using Outcome = Result<void>;
};
/// Open the data for Serve, without the engine. ReadData closes it again.
struct Load {
  struct Contents {
    raft::Membership membership{};  ///< the newest, which may never be committed
    Incarnation incarnation{};
    Term last_term{};  ///< of its last log entry
  };
  using Outcome = Result<Contents>;
};
/// Read the closed directory, with every entry of its log. Nothing: it never received any state.
struct ReadData {
  bool for_recovery = false;  ///< keep the state for Recover
  using Outcome = Result<std::optional<OwnView>>;
};
/// Gives `recent_rejoins` and `has_room`. Nothing: no member has made what lies there.
struct InspectDamage {
  using Outcome = std::optional<DamagedDirectory>;
};
/// Empty the directory.
struct GiveUp {
  bool keeps_files = true;          ///< in `set-aside`
  std::optional<StateCopy> copy{};  ///< what they hold, unless there is...
  std::string damage{};
  using Outcome = Result<void>;
};

// The other members.

/// Send inquiries, and give one answer for each peer.
struct Probe {
  std::vector<ListedMember> peers;
  bool roll_call = false;
  using Outcome = Result<std::vector<PeerAnswer>>;
};
/// Find the first members by --discovery or --discovery-srv, which may also give the name and the token.
struct Discover {
  using Outcome = Result<Identity>;
};
/// Ask the cluster of --join for its members, as a client.
struct ListMembers {
  struct List {
    PeerAnswer answer;
    std::string token;
  };
  using Outcome = Result<List>;
};
/// Ask the cluster, as a client, to change its members. Without endpoints it is the cluster of --join.
struct ChangeMembers {
  enum class Verb : std::uint8_t { remove_self, add_self, move_self };
  Verb verb;
  ClusterId cluster;  ///< another one at the endpoints is wrong_cluster
  std::vector<std::string> endpoints{};
  bool standby = false;
  bool replica = false;
  using Outcome = Result<void>;
};

// The backup.

/// Whether --backup-to and --restore-from allow a new cluster.
struct CheckBackup {
  bool needs_answer = true;  ///< false: a location that cannot be read within a second is no obstacle
  struct Outcome {
    std::string obstacle{};  ///< empty: they do
    Index restorable{};      ///< --restore-from reaches at least this index; zero: this machine cannot read it
  };
};
/// The timelines that the backup has, if it responds within seconds.
struct FindSuccessors {
  raft::Membership membership{};  ///< its settings may name the backup
  bool with_own_end = false;      ///< add the backup of the membership's own timeline, with its last entry
  using Outcome = Result<std::vector<StateCopy>>;
};
/// List the backup, and carry out a SurveyPlan.
struct TakeSurvey {
  OwnView view;
  std::optional<HistoryId> keep{};
  using Outcome = Result<Findings>;
};
/// Write the directory of a new cluster from --restore-from.
struct Restore {
  start::Found cluster;
  using Outcome = Result<void>;
};
/// Set the data aside, if there is any, and write the successor's directory in its place. Both happen or neither.
struct Recover {
  OwnView view;
  StateCopy source;
  evidence::Succession succession;
  std::vector<StateCopy> revoked{};     ///< timelines of the backup that no longer count as successors, newest first
  using Outcome = Result<std::string>;  ///< why the source cannot be used; empty: done
};

// The engine.

/// Open the directory or create it, unless it is loaded, and start the engine. Gives the directory's incarnation.
struct Serve {
  raft::Membership bootstrap;  ///< of a new directory
  Index known_commit{};        ///< as in raft::Recovered
  using Outcome = Result<Incarnation>;
};
struct Observe {
  bool has_rival = false;  ///< for the alarm split-cluster
  struct Outcome {
    OwnView view{};
    std::map<MemberId, std::uint64_t> traffic{};  ///< a count for each peer, which grows while a link from it works
  };
};
/// Stop the engine, and wait for its end. If it ends by itself, this outcome takes the place of any other that is due.
struct Stop {
  std::optional<Error> why{};  ///< nothing: only wait
  struct Outcome {
    Error why;
    bool signalled = false;  ///< the process is to end
    std::optional<peering::Disowned> disowned{};
    OwnView view{};  ///< only with wrong_member
  };
};

/// The last action.
struct Exit {
  enum class Kind : std::uint8_t {
    ok,
    failed,
    restart,  ///< execute the program again, because a database that has failed cannot be closed
  };
  Kind kind;
  using Outcome = std::monostate;
};

}  // namespace action

/// The first event of a Lifecycle, and of each of its states.
struct Begin {};
template <class Request>
struct Done {
  typename Request::Outcome outcome;
};

template <class... Requests>
struct ActionList {
  using Action = std::variant<Requests...>;
  using Event = std::variant<Begin, Done<Requests>...>;
};
using Actions =
    ActionList<action::Pause, action::Inspect, action::ReserveIncarnation, action::UseRecoveryId, action::Remember,
               action::RecordPeers, action::Load, action::ReadData, action::InspectDamage, action::GiveUp, action::Probe,
               action::Discover, action::ListMembers, action::ChangeMembers, action::CheckBackup, action::FindSuccessors,
               action::TakeSurvey, action::Restore, action::Recover, action::Serve, action::Observe, action::Stop, action::Exit>;
using Action = Actions::Action;
using Event = Actions::Event;

}  // namespace conclave::lifecycle
