#include "conclave/doctor/wording.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/text.hpp"
#include "conclave/evidence/newest_copy.hpp"

namespace conclave::doctor {
namespace {

std::string names_of(const Names& names) { return joined(names, ", "); }

std::string names_of(const std::vector<ListedMember>& members) {
  return joined(members, ", ", [](const ListedMember& member) {
    return member.peer_address.empty() ? member.name : member.name + " at " + member.peer_address;
  });
}

struct LossWording {
  /// Such as "the writes after revision 5 of n2 (revision 57), 52 in all".
  std::string operator()(const loss::OfCopy& lost) const {
    const auto& [kept, other] = lost;
    const bool is_parent = is_child_of(kept, other);
    const Revision shared = is_parent ? kept.history.fork().restored_from : other.history.fork().branch.first_revision;
    std::string text = "the writes " + (is_parent ? "after revision " + to_string(shared) + " " : "") + "of " + describe(other);
    if (shared.is_zero() || other.revision.is_zero()) return text;
    // Revisions jump at each restore, so those of the timelines between the two cannot be counted.
    if (!is_parent && !is_child_of(other, kept))
      return text + ", " + std::to_string(other.revision.minus(std::min(shared, other.revision))) +
             " since its last restore and an unknown number before it";
    if (other.revision <= shared) return text + ", which has later log entries but no later revision";
    return text + ", " + std::to_string(other.revision.minus(shared)) + " in all";
  }
  std::string operator()(loss::OfSuccessor) const { return "any write of the timeline that had replaced it"; }
  std::string operator()(const loss::OnSilent& lost) const {
    return "any later write on " + names_of(lost.members) + ", which did not respond";
  }
  std::string operator()(const loss::OnDamaged& lost) const {
    return "any later write on " + lost.member + ", whose data is damaged";
  }
  std::string operator()(const loss::OnRolledBack& lost) const {
    return "any later write on " + lost.member + " before its rollback";
  }
  std::string operator()(const loss::InBackup& lost) const { return "any later write in the backup: " + lost.problem; }
};

struct FindingWording {
  const Diagnosis& diagnosis;
  const std::string& leader = diagnosis.leader;

  [[nodiscard]] const StateCopy& newest() const { return diagnosis.newest.value(); }

  std::string operator()(const finding::Starting& found) const {
    return names_of(found.members) + (found.members.size() == 1 ? " is" : " are") +
           " starting; if this lasts, check the log and the disk there";
  }
  std::string operator()(const finding::TooOld& found) const { return found.failure; }
  std::string operator()(const finding::Unqueryable& found) const {
    return "a process is at the address of " + found.member + " but cannot be queried (" + found.failure +
           "); check its log and its peer certificate";
  }
  std::string operator()(const finding::Impaired& found) const { return "also, " + found.member + " says: " + found.obstacle; }
  std::string operator()(const finding::UnreadData& found) const { return found.member + " has data that it has not read yet"; }
  std::string operator()(const finding::NotServing& found) const {
    using enum finding::NotServing::Why;
    const std::string& name = found.member;
    const std::string replace = "`conclavectl member replace " + name + "`";
    switch (found.why) {
      case admitted: return name + " was admitted, and joins within a minute";
      case starting: return name + " is starting";
      case stopped_for_drill:
        return name + " has stopped for another cluster on retired machines; stop it, empty its data directory, and if it is a " +
               "member, run " + replace + " and start it";
      case waiting: return name + " is waiting to start: " + found.waits_for;
      case stranded:
        return name + " is waiting to start: " + found.waits_for + "; if " + name +
               " does not join by itself, run `conclavectl member add` for it against " + leader;
      case no_member:
        return name + " runs, but is no member; stop it, or empty its data directory and run `conclavectl member add` for it";
      case lost_data:
        return name + " has lost its data, and cannot join by itself; stop it, empty its data directory, run " + replace +
               ", and start it with the present members in its options";
      case lacks_state: return name + " has joined, but has not received the state from the leader " + leader + " yet";
      case lacks_leader: return name + " runs, but does not hear from the leader " + leader;
    }
    std::unreachable();
  }

  std::string operator()(finding::NoChosenCopy) const { return "no copy of the chosen history was found"; }
  std::string operator()(const finding::NoCopyInReach& found) const {
    return "no copy of the state was found, but no response from " + names_of(found.silent) +
           (found.backup_problem.empty() ? "" : "; " + found.backup_problem);
  }
  std::string operator()(const finding::Bootstrapping& found) const {
    return "no member has data yet: " + (found.waits_for.empty() ? "the members are bootstrapping a new cluster" : found.waits_for);
  }
  std::string operator()(const finding::NoData& found) const {
    const std::string remedy = "; mend that, or stop the members and restore what is left with conclave-restore --config FILE";
    return "no member has data" + (found.backup_problem.empty() ? "" : "; " + found.backup_problem + remedy) +
           "; if you have a backup or a snapshot elsewhere, start the members with --restore-from";
  }

  std::string operator()(finding::LeaderIsReplaced) const {
    return leader + " still leads a timeline that was replaced; it stops when it reaches the other members";
  }
  std::string operator()(const finding::OtherHistoryBesideLeader& found) const {
    return leader + " leads the cluster, but another history is on " + names_of(found.members);
  }
  std::string operator()(const finding::Silent& found) const {
    return (found.is_any_impaired ? "writes may fail: no response from " : "a quorum serves, but no response from ") +
           names_of(found.members);
  }
  std::string operator()(const finding::FewVoters& found) const {
    return "the cluster serves, but has only " + std::to_string(found.voters) + " of the " + std::to_string(found.former_voters) +
           " voters that it had before its recovery" +
           (found.stopped.empty() ? "" : "; no response from " + names_of(found.stopped));
  }
  std::string operator()(finding::BackupTakenOver) const {
    return "another cluster has written to the backup as this one's successor, so a restore would refuse the backup; if the other "
           "cluster is a test, stop it and run the next command; if it is the real replacement, stop this cluster instead";
  }
  std::string operator()(finding::BackupOverrun) const {
    return "the old cluster kept writing to the backup after the recovery, so a restore would refuse the backup";
  }

  std::string operator()(const finding::LeaderOutOfReach& found) const {
    return found.follower + " has a leader that does not respond here; check the network between the members";
  }
  std::string operator()(finding::Electing) const {
    return "the running members form a quorum, but have elected no leader yet; check the network between them";
  }
  std::string operator()(const finding::QuorumIsStopped& found) const {
    return names_of(found.members) + " and the running members form a quorum";
  }
  std::string operator()(const finding::MayHaveQuorum& found) const {
    return "the cluster may still have a quorum, because a process that cannot be queried is at the address of " +
           joined(found.voters, ", ", [](const finding::Unqueryable& voter) { return voter.member + " (" + voter.failure + ")"; }) +
           "; correct the TLS settings, or stop that process";
  }
  std::string operator()(const finding::SuccessorMayBeSilent& found) const {
    return "another history has replaced the timeline of " + describe(newest()) + ", and its successor may be on " +
           names_of(found.members);
  }
  std::string operator()(const finding::OtherHistoryServes& found) const {
    return "a cluster is serving on " + names_of(found.members) + ", but its history differs from that of " + describe(newest());
  }
  std::string operator()(finding::Replaced) const {
    return "another history has replaced the timeline of " + describe(newest()) +
           ", so that data can serve again only after a recovery";
  }
  std::string operator()(finding::BehindCommit) const {
    return "the backup or another member has writes that the voters lack, as after a rollback of their disks";
  }
  std::string operator()(const finding::NoQuorum& found) const {
    return "the cluster has no quorum: it needs " + std::to_string(found.needed) +
           " of its voters to respond and have their data, but has " + std::to_string(found.present);
  }
  std::string operator()(const finding::StartFirst& found) const {
    const std::string members = names_of(found.members);
    if (found.completes_restore) return "the restored cluster has not served yet, so restore and start " + members + " too";
    return "if you can start " + members + " with the old data, do that first";
  }

  std::string operator()(const finding::BackupIsDisputed& found) const {
    return "the cluster has no quorum, and its backup does not show which history counts: " + found.problem;
  }
  std::string operator()(const finding::BackupMayBeDrill& found) const {
    const std::string text = name_of(newest()) + " belongs to a cluster on other machines, such as " + found.machine.name + " at " +
                             found.machine.peer_address + "; if that was a restore drill, ";
    if (!found.survivor) return text + "first move that directory and its successor file out of the backup";
    return text + "run `conclavectl recover --keep " + *found.survivor + "`; if it has replaced this cluster, move the data of " +
           *found.survivor + " away";
  }
  std::string operator()(const finding::BackupMoved& found) const {
    return "the cluster has no quorum, and its backup was moved from " + newest().place + " to " + found.to +
           "; set backup-to to that location on each member, with its key if it has a new one, and restart them. "
           "If it is lost, delete the file `discontinued` in the old one";
  }
  std::string operator()(finding::BackupMayBeNewer) const {
    return "the backup may hold later writes, so look at it first, and mend it if you can";
  }
  std::string operator()(const finding::BackupFails& found) const { return "also, the backup fails: " + found.error; }

  std::string operator()(const finding::RestoredBeside& found) const {
    return "there are two histories: " + describe(found.restored) + " was restored from revision " +
           to_string(found.restored.history.fork().restored_from) + ", and " + describe(newest()) +
           (leader.empty() ? " has the other" : " serves the other") + "; choose which one to keep";
  }
  std::string operator()(const finding::StrangerLeads& found) const {
    return leader + " leads a cluster that is unrelated to that of " + describe(found.own) +
           "; if it is a test, stop it; otherwise choose which one to keep, and lose all data of the other";
  }

  std::string operator()(const finding::RecoveringAlready& found) const {
    return found.member + " is recovering or restoring the cluster already";
  }
  std::string operator()(finding::HasLeader) const { return leader + " leads the cluster"; }
  std::string operator()(finding::OtherHistoryWasAccepted) const {
    return describe(newest()) + " has another history than the one that was accepted";
  }
  std::string operator()(const finding::NewerElsewhere& found) const {
    return describe(newest()) + " has a newer log" + (found.own ? " than " + describe(*found.own) : "") + "; recover from " +
           newest().holder + " instead";
  }
  std::string operator()(const finding::BackupIsUnread& found) const {
    return "the backup may be newer than " + describe(found.source) + ": " + found.problem +
           "; `conclavectl recover` can go on without it";
  }
  std::string operator()(const finding::BackupGrows& found) const {
    return name_of(found.backup) + " is still growing, so its cluster has a quorum; check --members, --backup-to and the network";
  }
  std::string operator()(finding::NeedsOperator) const {
    if (!diagnosis.losses.empty()) return "it would give up " + text_of(diagnosis.losses);
    return name_of(newest()) + " does not name the members of its cluster, which may still have a quorum";
  }
  std::string operator()(const finding::FellSilent& found) const { return found.member + " no longer responds"; }
};

}  // namespace

std::string text_of(std::span<const Finding> findings, const Diagnosis& diagnosis) {
  return joined(findings, "; ", [&](const Finding& found) { return std::visit(FindingWording{diagnosis}, found); });
}

std::string text_of(std::span<const Loss> losses) {
  return joined(losses, "; ", [](const Loss& lost) { return std::visit(LossWording{}, lost); });
}

std::string loss_text(const Diagnosis& diagnosis) {
  std::string known = text_of(diagnosis.losses);
  if (diagnosis.step != Diagnosis::Step::recover) return known;
  return "the writes, if there were any, that are newer than " + describe(diagnosis.newest.value()) + (known.empty() ? "" : "; ") +
         known;
}

std::string loss_by_choosing(const StateCopy& copy, const StateCopy& newest) {
  if (!evidence::lacks_writes_of(copy, newest)) return {};
  const bool is_known = is_same_history(copy, newest) && !copy.revision.is_zero() && copy.revision < newest.revision;
  if (is_known) return "revisions " + to_string(copy.revision.next()) + " to " + to_string(newest.revision);
  return (is_same_history(copy, newest) ? "the later log entries of " : "the writes of ") + name_of(newest);
}

}  // namespace conclave::doctor
