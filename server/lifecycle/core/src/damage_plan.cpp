#include "conclave/lifecycle_core/damage_plan.hpp"

#include <algorithm>

#include "conclave/engine/scrub_status.hpp"

namespace conclave::lifecycle {
namespace {

/// Whether the voters that `witness` names have a sound majority without the damaged member.
bool has_sound_majority(const PeerAnswer& witness, const std::string& damaged, std::span<const PeerAnswer> answers) {
  const auto is_sound = [&](const PeerReport::Voter& voter) {
    return voter.name != damaged && std::ranges::any_of(answers, [&](const PeerAnswer& peer) {
             return peer.name == voter.name && peer.report && !peer.report->empty && peer.report->obstacle.empty() &&
                    peer.cluster == witness.cluster && peer.timeline == witness.timeline && peer.term <= witness.term &&
                    peer.incarnation == voter.incarnation;
           });
  };
  const auto& voters = witness.report->voters;
  return static_cast<std::size_t>(std::ranges::count_if(voters, is_sound)) > voters.size() / 2;
}

}  // namespace

rejoin::Step judge_damage(const DamagedDirectory& own, std::span<const PeerAnswer> answers) {
  rejoin::Step step = rejoin::Exit{};
  for (const PeerAnswer& answer : answers) {
    if (!answer.report || !has_sound_majority(answer, own.name, answers)) continue;
    const bool is_own =
        own.cluster.is_zero() ? answer.report->asker_listed && !answer.report->asker_connected : answer.cluster == own.cluster;
    if (!is_own) continue;
    step = rejoin::Wait{"it rejoins once the others have a leader"};
    if (!answer.report->leads) continue;
    if (own.recent_rejoins >= engine::damage_per_day_max)
      return rejoin::Wait{"its disk is failing: damage has made it rejoin " + std::to_string(own.recent_rejoins) +
                          " times within a day; replace the disk, or delete the file SCRUB in the data directory to try again"};
    const std::string reason = answer.name + " leads a majority that has all the data";
    if (own.has_room || own.cluster.is_zero()) return rejoin::SetAside{reason};
    return rejoin::Discard{reason + ", and the disk has no room for two copies"};
  }
  return step;
}

}  // namespace conclave::lifecycle
