#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/doctor/survey.hpp"

/// The facts that a diagnosis consists of. wording.cpp has the sentence for each, which is also the best description of it. "The
/// leader" and "the newest copy" are those of the Diagnosis.
namespace conclave::doctor {
namespace finding {

// Of single members.
struct Starting {
  Names members;
};
struct TooOld {
  std::string failure;
};
struct Unqueryable {
  std::string member;
  std::string failure;
};
struct Impaired {
  std::string member;
  std::string obstacle;
};
struct UnreadData {
  std::string member;
};
/// It responds beside a leader, and has no other history.
struct NotServing {
  enum class Why : std::uint8_t {
    admitted,
    starting,
    stopped_for_drill,
    waiting,
    stranded,  ///< it waits, and no member is going to call it
    no_member,
    lost_data,
    lacks_state,
    lacks_leader,
  };
  std::string member;
  Why why;
  std::string waits_for{};
};

// Without any copy.
struct NoChosenCopy {};
struct NoCopyInReach {
  Names silent;
  std::string backup_problem;
};
struct Bootstrapping {
  std::string waits_for;
};
struct NoData {
  std::string backup_problem;
};

// Beside a leader.
struct LeaderIsReplaced {};
struct OtherHistoryBesideLeader {
  Names members;
};
struct Silent {
  Names members;
  bool is_any_impaired;
};
struct FewVoters {
  std::size_t voters;
  std::size_t former_voters;
  Names stopped;
};
struct BackupTakenOver {};
struct BackupOverrun {};

// Without a leader.
struct LeaderOutOfReach {
  std::string follower;
};
struct Electing {};
struct QuorumIsStopped {
  Names members;
};
struct MayHaveQuorum {
  std::vector<Unqueryable> voters;
};
struct SuccessorMayBeSilent {
  Names members;
};
struct OtherHistoryServes {
  Names members;
};
struct Replaced {};
struct BehindCommit {};
struct NoQuorum {
  std::size_t needed;
  std::size_t present;
};
/// A member has an address here only if a namesake has responded at another.
struct StartFirst {
  std::vector<ListedMember> members;
  bool completes_restore;
};

// Of the backup.
struct BackupIsDisputed {
  std::string problem;
};
struct BackupMayBeDrill {
  ListedMember machine;
  std::optional<std::string> survivor;  ///< a member with another history
};
struct BackupMoved {
  std::string to;
};
struct BackupMayBeNewer {};
struct BackupFails {
  std::string error;
};

// Only an operator can choose.
struct RestoredBeside {
  StateCopy restored;
};
struct StrangerLeads {
  StateCopy own;
};

// Against a recovery at one member.
struct RecoveringAlready {
  std::string member;
};
struct HasLeader {};
struct OtherHistoryWasAccepted {};
struct NewerElsewhere {
  std::optional<StateCopy> own;
};
struct BackupIsUnread {
  StateCopy source;
  std::string problem;
};
struct BackupGrows {
  StateCopy backup;
};
struct NeedsOperator {};
struct FellSilent {
  std::string member;
};

}  // namespace finding

using Finding =
    std::variant<finding::Starting, finding::TooOld, finding::Unqueryable, finding::Impaired, finding::UnreadData,
                 finding::NotServing, finding::NoChosenCopy, finding::NoCopyInReach, finding::Bootstrapping, finding::NoData,
                 finding::LeaderIsReplaced, finding::OtherHistoryBesideLeader, finding::Silent, finding::FewVoters,
                 finding::BackupTakenOver, finding::BackupOverrun, finding::LeaderOutOfReach, finding::Electing,
                 finding::QuorumIsStopped, finding::MayHaveQuorum, finding::SuccessorMayBeSilent, finding::OtherHistoryServes,
                 finding::Replaced, finding::BehindCommit, finding::NoQuorum, finding::StartFirst, finding::BackupIsDisputed,
                 finding::BackupMayBeDrill, finding::BackupMoved, finding::BackupMayBeNewer, finding::BackupFails,
                 finding::RestoredBeside, finding::StrangerLeads, finding::RecoveringAlready, finding::HasLeader,
                 finding::OtherHistoryWasAccepted, finding::NewerElsewhere, finding::BackupIsUnread, finding::BackupGrows,
                 finding::NeedsOperator, finding::FellSilent>;

/// The writes that a step gives up.
namespace loss {

struct OfCopy {
  StateCopy kept;
  StateCopy other;
};
struct OfSuccessor {};
/// With addresses as in finding::StartFirst.
struct OnSilent {
  std::vector<ListedMember> members;
};
struct OnDamaged {
  std::string member;
};
struct OnRolledBack {
  std::string member;
};
struct InBackup {
  std::string problem;
};

}  // namespace loss

using Loss = std::variant<loss::OfCopy, loss::OfSuccessor, loss::OnSilent, loss::OnDamaged, loss::OnRolledBack, loss::InBackup>;

}  // namespace conclave::doctor
