#include "conclave/engine/next_step.hpp"

#include <algorithm>
#include <optional>

#include "mutants.hpp"

namespace conclave::engine {
namespace {

/// A learner that lacks no more than this can vote: under load some entries are always on their way.
constexpr std::uint64_t behind_max = 1000;
constexpr Duration window_min = seconds(10);

std::string rounded_text(Duration time) {
  const auto count = std::chrono::duration_cast<seconds>(time).count();
  if (count < 120) return std::to_string(count) + " s";
  return count < 7200 ? std::to_string(count / 60) + " min" : std::to_string(count / 3600) + " h";
}

std::string counted(std::size_t count, const std::string& what) {
  return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
}

Duration millis_of(std::uint64_t count) { return milliseconds(static_cast<std::int64_t>(count)); }

/// Voters that became unreachable, or came back, within this time of each other probably did so for the same reason.
Duration correlation_window(const raft::ClusterSettings& wanted) {
  return std::max(window_min, millis_of(wanted.replace_after_millis) / 2);
}

struct Voters {
  std::size_t all = 0;
  std::size_t answering = 0;
};

Voters voters_of(const ClusterSeen& seen) {
  Voters voters;
  for (const MemberSeen& member : seen.members) {
    voters.all += member.votes ? 1U : 0U;
    voters.answering += member.votes && member.answers ? 1U : 0U;
  }
  return voters;
}

/// Whether the state of `other` suggests a network partition rather than a failed machine.
bool suggests_partition(const MemberSeen& other, const MemberSeen& silent, Duration window) {
  if (!other.votes || other.id == silent.id) return false;
  if (other.answers) return other.steady < window && !other.restarted;
  return std::max(other.silent, silent.silent) - std::min(other.silent, silent.silent) < window;
}

/// The most up-to-date learner that may be promoted now. Members that were added to vote come before spares.
const MemberSeen* best_learner(const ClusterSeen& seen, bool standby_only) {
  const MemberSeen* best = nullptr;
  for (const MemberSeen& member : seen.members) {
    const bool ready = (member.answers && member.behind <= behind_max) || mutants::promote_absent;
    if (member.votes || !ready || (standby_only && !member.standby)) continue;
    const bool better =
        best == nullptr || (best->standby && !member.standby) || (best->standby == member.standby && member.behind < best->behind);
    if (better) best = &member;
  }
  return best;
}

/// The step for one unreachable voter.
NextStep about_silent(const ClusterSeen& seen, const MemberSeen& silent) {
  const std::string since = silent.name + " has been unreachable for " + rounded_text(silent.silent);
  const std::string by_hand = "`conclavectl member replace " + silent.name + "`";
  if (seen.wanted.replace_after_millis == 0) return {{}, since + "; automatic replacement is off, run " + by_hand};
  const Duration timeout = millis_of(silent.was_heard ? seen.wanted.replace_after_millis : seen.wanted.replace_after_start_millis);
  if (silent.silent < timeout && !mutants::replace_the_slow) {
    if (std::ranges::all_of(seen.members, &MemberSeen::votes)) return {{}, since + "; there is no spare to replace it"};
    return {{}, since + "; a spare replaces it after " + rounded_text(timeout)};
  }
  const Duration window = correlation_window(seen.wanted);
  for (const MemberSeen& other : seen.members) {
    if (suggests_partition(other, silent, window) && !mutants::replace_across_partition)
      return {{},
              since + ", and " + other.name + " failed at about the same time, which suggests a network partition; otherwise run " +
                  by_hand};
  }
  const MemberSeen* spare = best_learner(seen, seen.wanted.voters == 0);
  if (spare == nullptr) return {{}, since + ", and no spare is ready: start one with --join and --standby, or run " + by_hand};
  const Voters voters = voters_of(seen);
  if (voters.answering <= voters.all / 2) return {{}, since + ", and cannot be replaced without a quorum"};
  return {Replace{silent.id, spare->id}, since + "; " + spare->name + " replaces it"};
}

/// Returns nothing if every voter responds.
std::optional<NextStep> replacement(const ClusterSeen& seen) {
  std::vector<const MemberSeen*> silent;
  for (const MemberSeen& member : seen.members)
    if (member.votes && !member.answers) silent.push_back(&member);
  std::ranges::stable_sort(silent, std::greater<>(), [](const MemberSeen* member) { return member->silent; });
  std::optional<NextStep> first;
  for (const MemberSeen* member : silent) {
    NextStep step = about_silent(seen, *member);
    if (!std::holds_alternative<std::monostate>(step.change)) return step;
    if (!first) first = std::move(step);
  }
  return first;
}

/// Promotes one learner, if one is ready.
NextStep promotion(const ClusterSeen& seen, std::size_t voters) {
  const std::string wanted = counted(voters, "voter") + " of " + std::to_string(seen.wanted.voters);
  if (const MemberSeen* learner = best_learner(seen, false))
    return {Promote{learner->id}, wanted + ": " + learner->name + " is promoted to voter"};
  for (const MemberSeen& member : seen.members) {
    if (!member.votes && member.answers)
      return {{}, wanted + ": " + member.name + " is catching up, " + std::to_string(member.behind) + " entries behind"};
  }
  return {{}, wanted + ": start another member with --join"};
}

/// Demotes one voter: an unreachable one first, never the leader.
NextStep demotion(const ClusterSeen& seen, const Voters& voters) {
  const std::string wanted = counted(voters.all, "voter") + " instead of " + std::to_string(seen.wanted.voters);
  const MemberSeen* last = nullptr;
  for (const MemberSeen& member : seen.members) {
    if (!member.votes || member.id == seen.leader) continue;
    const bool better =
        last == nullptr || (last->answers && !member.answers) || (last->answers == member.answers && member.name > last->name);
    if (better) last = &member;
  }
  if (last == nullptr) return {};
  const std::size_t left = voters.answering - (last->answers ? 1U : 0U);
  if (left <= (voters.all - 1) / 2) return {{}, wanted + ": demoting one would lose quorum"};
  return {Demote{last->id}, wanted + ": " + last->name + " becomes a spare"};
}

}  // namespace

NextStep next_step(const ClusterSeen& seen) {
  if (seen.changing) return {{}, "a membership change is being committed"};
  if (auto step = replacement(seen)) return *step;
  const Voters voters = voters_of(seen);
  if (seen.wanted.voters != 0 && voters.all < seen.wanted.voters) return promotion(seen, voters.all);
  if (seen.wanted.voters != 0 && voters.all > seen.wanted.voters) return demotion(seen, voters);
  std::size_t spares = 0;
  for (const MemberSeen& member : seen.members) {
    if (member.votes) continue;
    const bool ready = member.answers && member.behind <= behind_max;
    if (!ready && member.answers)
      return {{}, member.name + " is catching up, " + std::to_string(member.behind) + " entries behind"};
    spares += ready ? 1U : 0U;
  }
  if (spares < seen.wanted.spares)
    return {{},
            counted(spares, "spare") + " of " + std::to_string(seen.wanted.spares) + ": start another with --join and --standby"};
  return {};
}

}  // namespace conclave::engine
