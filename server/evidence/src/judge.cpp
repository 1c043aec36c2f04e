#include "conclave/evidence/judge.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "rejoin.hpp"
#include "rollback.hpp"

namespace conclave::evidence {
namespace {

Verdict judge_running(const OwnView& own, const Sightings& seen) {
  CONCLAVE_ASSERT(!seen.rollback.has_value());
  const OwnDirectory directory = directory_in(own);
  if (auto replaced = judge_succession(directory, seen.answers)) return std::move(*replaced);
  if (own.must_replace_log) return verdict::SetAside{"this member lacks log entries that it had acknowledged, or the leader does"};
  if (!directory.copy.serves) {
    if (Verdict found = judge_directory(directory, seen.answers); gives_up(found)) return found;
  }
  const auto shows = [&](const PeerAnswer& answer) { return shows_rollback(own, answer); };
  if (is_quorum_behind(own, seen.answers, seen.known_commit) || std::ranges::any_of(seen.answers, shows))
    return verdict::RolledBack{};
  if (seen.known && seen.known->replaces()) return verdict::Wait{"another history has replaced this member's timeline"};
  return verdict::Serve{};
}

/// A leader that has once shown the rollback counts also when it falls silent.
Verdict judge_rolled_back(const OwnView& own, const Sightings& seen) {
  verdict::RolledBack found = seen.rollback.value();
  for (const PeerAnswer& answer : seen.answers)
    if (shows_rollback(own, answer)) found.later_leader = answer.name;
  if (found.later_leader.empty() && !is_quorum_behind(own, seen.answers, seen.known_commit)) return verdict::Serve{};
  return found;
}

}  // namespace

Verdict judge(const OwnView& own, const Sightings& seen) {
  if (own.data().open) return judge_running(own, seen);
  if (seen.rollback && !(seen.known && seen.known->replaces())) return judge_rolled_back(own, seen);
  OwnDirectory directory = directory_in(own);
  if (seen.known) {
    directory.copy.successor_revision = seen.known->successor_revision;
    directory.copy.successor_is_unconfirmed = seen.known->is_unconfirmed;
  }
  return judge_directory(directory, seen.answers);
}

std::string exclusion_of(const std::string& name, const PeerReport& report) {
  if (report.declared.empty() || report.declares(name)) return {};
  return name + " is not declared in the cluster settings; add it to members, spare-members or replica-members with " +
         "`conclavectl cluster apply`, or stop it";
}

}  // namespace conclave::evidence
