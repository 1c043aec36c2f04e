#include "conclave/engine/next_step.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <tuple>

#include "conclave/engine/declaration.hpp"
#include "mutants.hpp"
#include "placement.hpp"
#include "quorum_rule.hpp"

namespace conclave::engine {
namespace {

constexpr Duration window_min = seconds(10);

std::string rounded_text(Duration time) {
  const auto count = std::chrono::duration_cast<seconds>(time).count();
  if (count < 120) return std::to_string(count) + " s";
  return count < 7200 ? std::to_string(count / 60) + " min" : std::to_string(count / 3600) + " h";
}

std::string counted(std::size_t count, const std::string& what) {
  return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
}

bool has_change(const NextStep& step) { return !std::holds_alternative<std::monostate>(step.change); }

Duration millis_of(std::uint64_t count) { return milliseconds(static_cast<std::int64_t>(count)); }

/// Voters that became unreachable, or came back, within this time of each other probably did so for the same reason.
Duration correlation_window(const raft::ClusterSettings& wanted) {
  return std::max(window_min, millis_of(wanted.replace_after_millis) / 2);
}

/// Whether the state of `other` suggests a network partition rather than a failed machine or zone.
bool suggests_partition(const MemberSeen& other, const MemberSeen& silent, Duration window) {
  if (!other.votes || other.id == silent.id) return false;
  if (other.answers) return other.steady < window && !other.restarted;
  if (!silent.zone.empty() && other.zone == silent.zone) return false;
  return std::max(other.silent, silent.silent) - std::min(other.silent, silent.silent) < window;
}

enum class Candidates : std::uint8_t { all, spares, no_spares };

/// The learner to promote now, in the place of `leaving` if that is not null. The zone with the fewest voters comes first, then
/// members that were added to vote before spares, then the zone of `leaving`, then the longest log.
const MemberSeen* best_learner(const ClusterSeen& seen, Candidates candidates, const MemberSeen* leaving = nullptr) {
  const auto order = [&](const MemberSeen& member) {
    const bool same_zone = leaving != nullptr && !member.zone.empty() && member.zone == leaving->zone && !mutants::ignore_zones;
    return std::tuple(zone_mates(seen, member, leaving == nullptr ? MemberId() : leaving->id), member.standby, !same_zone,
                      member.behind);
  };
  const MemberSeen* best = nullptr;
  for (const MemberSeen& member : seen.members) {
    if (!may_be_promoted(seen, member) || !(is_caught_up(member) || mutants::promote_absent)) continue;
    if (candidates != Candidates::all && member.standby != (candidates == Candidates::spares)) continue;
    if (best == nullptr || order(member) < order(*best)) best = &member;
  }
  return best;
}

/// The step for one unreachable voter.
NextStep about_silent(const ClusterSeen& seen, const MemberSeen& silent) {
  const std::string since =
      silent.name + (silent.stalled ? " responds, but its disk has been stalled or full for " : " has been unreachable for ") +
      rounded_text(silent.silent);
  const std::string by_hand = "`conclavectl member replace " + silent.name + "`";
  if (seen.wanted.replace_after_millis == 0) return {{}, since + "; automatic replacement is off, run " + by_hand};
  const Duration timeout = millis_of(silent.was_heard ? seen.wanted.replace_after_millis : seen.wanted.replace_after_start_millis);
  if (silent.silent < timeout && !mutants::replace_the_slow) {
    if (std::ranges::none_of(seen.members, [&](const MemberSeen& member) { return may_be_promoted(seen, member); }))
      return {{}, since + "; there is no spare to replace it"};
    return {{}, since + "; a spare replaces it after " + rounded_text(timeout)};
  }
  const Duration window = correlation_window(seen.wanted);
  for (const MemberSeen& other : seen.members) {
    if (suggests_partition(other, silent, window) && !mutants::replace_across_partition)
      return {{},
              since + ", and " + other.name + " failed at about the same time, which suggests a network partition; otherwise run " +
                  by_hand};
  }
  const MemberSeen* spare = best_learner(seen, voters_wanted(seen.wanted) == 0 ? Candidates::spares : Candidates::all, &silent);
  if (spare == nullptr) return {{}, since + ", and no spare is ready: start one with --join and --standby, or run " + by_hand};
  if (!keeps_quorum(seen, MemberId())) return {{}, since + ", and cannot be replaced without a quorum"};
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
    if (has_change(step)) return step;
    if (!first) first = std::move(step);
  }
  return first;
}

std::string catching_up(const MemberSeen& member) {
  return member.name + " is catching up, " + std::to_string(member.behind) + " entries behind";
}

/// Returns an empty text if every declared member is in the membership.
std::string absent_member(const ClusterSeen& seen) {
  for (const std::string& name : declared_names(seen.wanted))
    if (std::ranges::count(seen.members, name, &MemberSeen::name) == 0) return name + " is declared but has not joined; start it";
  return {};
}

/// Promotes one learner, if one is ready. A declared voter has as long to arrive as a silent one has to come back.
NextStep promotion(const ClusterSeen& seen, std::size_t voters) {
  const std::string wanted = counted(voters, "voter") + " of " + std::to_string(voters_wanted(seen.wanted));
  const bool overdue = seen.wanted.replace_after_millis != 0 && seen.short_of_voters >= millis_of(seen.wanted.replace_after_millis);
  const Candidates candidates = has_declaration(seen.wanted) && !overdue ? Candidates::no_spares : Candidates::all;
  if (const MemberSeen* learner = best_learner(seen, candidates))
    return {Promote{learner->id}, wanted + ": " + learner->name + " is promoted to voter"};
  for (const MemberSeen& member : seen.members)
    if (may_be_promoted(seen, member) && member.answers && !is_caught_up(member)) return {{}, wanted + ": " + catching_up(member)};
  if (!has_declaration(seen.wanted)) return {{}, wanted + ": start another member with --join"};
  for (const MemberSeen& member : seen.members)
    if (may_be_promoted(seen, member) && !member.standby) return {{}, wanted + ": " + member.name + " does not respond"};
  return {{}, wanted + ": " + absent_member(seen)};
}

/// Demotes one voter: an unreachable one first, then one of the fullest zone, never the leader.
NextStep demotion(const ClusterSeen& seen, std::size_t voters) {
  const std::string wanted = counted(voters, "voter") + " instead of " + std::to_string(seen.wanted.voters);
  const auto order = [&](const MemberSeen& member) { return std::tuple(!member.answers, zone_mates(seen, member), member.name); };
  const MemberSeen* last = nullptr;
  for (const MemberSeen& member : seen.members)
    if (member.votes && member.id != seen.leader && (last == nullptr || order(member) > order(*last))) last = &member;
  if (last == nullptr) return {};
  if (!keeps_quorum(seen, last->id)) return {{}, wanted + ": demoting one would lose quorum"};
  return {Demote{last->id}, wanted + ": " + last->name + " becomes a spare"};
}

/// With more voters than are declared, takes the vote of one that is not declared as a voter.
NextStep reduction(const ClusterSeen& seen) {
  const auto order = [&](const MemberSeen& member) {
    return std::tuple(declared_as(seen.wanted, member.name) != Declared::voter, must_not_vote(seen.wanted, member.name),
                      !is_caught_up(member), member.id != seen.leader, zone_mates(seen, member), member.name);
  };
  const MemberSeen* last = nullptr;
  for (const MemberSeen& member : seen.members)
    if (member.votes && (last == nullptr || order(member) > order(*last))) last = &member;
  if (last == nullptr) return {};
  const bool stays = declared_as(seen.wanted, last->name) != Declared::no;
  const std::string why = last->name + (stays ? " is not declared as a voter" : " is not declared");
  // A voter that is far behind could not acknowledge the next write.
  if (!keeps_quorum(seen, last->id, is_caught_up) && !mutants::remove_before_quorum)
    return {{}, why + ", but without its vote the cluster would lose quorum; start the voters that are down"};
  if (stays) return unless_leading(seen, *last, {Demote{last->id}, why + " and gives up its vote"});
  return unless_leading(seen, *last, {Remove{last->id}, why + " and is removed"});
}

NextStep voter_count(const ClusterSeen& seen) {
  const auto voters = static_cast<std::size_t>(std::ranges::count(seen.members, true, &MemberSeen::votes));
  const std::size_t wanted = voters_wanted(seen.wanted);
  if (wanted == 0 || voters == wanted) return {};
  if (voters < wanted) return promotion(seen, voters);
  return has_declaration(seen.wanted) ? reduction(seen) : demotion(seen, voters);
}

NextStep undeclared_learner(const ClusterSeen& seen) {
  for (const MemberSeen& member : seen.members)
    if (has_declaration(seen.wanted) && !member.votes && declared_as(seen.wanted, member.name) == Declared::no)
      return {Remove{member.id}, member.name + " is not declared and is removed"};
  return {};
}

}  // namespace

NextStep next_step(const ClusterSeen& seen) {
  if (seen.changing) return {{}, "a membership change is being committed"};
  const std::optional<NextStep> about_silence = replacement(seen);
  // A count does not say whether a silent voter is still wanted, so that is settled first. A declaration does.
  const bool waits = about_silence && !has_declaration(seen.wanted);
  const std::array steps{about_silence.value_or(NextStep{}), undeclared_learner(seen), waits ? NextStep{} : voter_count(seen),
                         waits ? NextStep{} : better_voters(seen)};
  if (const auto* const change = std::ranges::find_if(steps, has_change); change != steps.end()) {
    std::string why = why_new_leader_waits(seen);
    return why.empty() ? *change : NextStep{{}, std::move(why)};
  }
  const auto* const said = std::ranges::find_if(steps, [](const NextStep& step) { return !step.text.empty(); });
  return said == steps.end() ? NextStep{} : *said;
}

std::string remark(const ClusterSeen& seen) {
  std::size_t spares = 0;
  for (const MemberSeen& member : seen.members) {
    if (member.votes) continue;
    if (member.answers && !is_caught_up(member)) return catching_up(member);
    spares += is_caught_up(member) && !member.replica ? 1U : 0U;
  }
  if (std::string absent = absent_member(seen); !absent.empty()) return absent;
  if (spares < seen.wanted.spares)
    return counted(spares, "spare") + " of " + std::to_string(seen.wanted.spares) + ": start another with --join and --standby";
  if (const std::string zone = zone_at_risk(seen); !zone.empty())
    return "the loss of zone " + zone + " would lose quorum; start a spare in a zone that has no voter";
  return {};
}

}  // namespace conclave::engine
