#include "conclave/evidence/damage_plan.hpp"

#include <algorithm>

#include "conclave/engine/scrub_status.hpp"

namespace conclave::evidence {
namespace {

/// Whether the voters that `witness` names have a sound majority without the damaged member. With `asked_at`, a voter is sound
/// only if it has stored a later entry.
bool has_sound_majority(const PeerAnswer& witness, const std::string& damaged, std::span<const PeerAnswer> answers,
                        std::optional<Index> asked_at = {}) {
  const auto is_sound = [&](const PeerReport::Voter& voter) {
    return voter.name != damaged && std::ranges::any_of(answers, [&](const PeerAnswer& peer) {
             return peer.name == voter.name && peer.report && peer.report->state == MemberState::running &&
                    (!asked_at || peer.report->stored > *asked_at) && peer.report->history == witness.report->history &&
                    peer.report->term <= witness.report->term && peer.report->incarnation == voter.incarnation;
           });
  };
  const auto& voters = witness.report->voters;
  return static_cast<std::size_t>(std::ranges::count_if(voters, is_sound)) > voters.size() / 2;
}

}  // namespace

std::optional<Index> DamagePlan::question_to(const PeerAnswer& leader) {
  constexpr int rounds_max = 5;
  const StateCopy* const data = data_in(leader);
  if (data == nullptr) return std::nullopt;
  const Question asked{leader.report->history.cluster, leader.report->term, data->index};
  if (!question_ || question_->cluster != asked.cluster || question_->term != asked.term || ++question_->rounds > rounds_max)
    question_ = asked;
  return question_->last;
}

Verdict DamagePlan::next(const DamagedDirectory& own, std::span<const PeerAnswer> answers) {
  Verdict step = verdict::Exit{};
  for (const PeerAnswer& answer : answers) {
    if (!answer.report || !has_sound_majority(answer, own.name, answers)) continue;
    const bool is_own = own.cluster.is_zero() ? answer.report->asker_listed && !answer.report->asker_connected
                                              : answer.report->history.cluster == own.cluster;
    // A recovery has named the damaged and the silent members in what it loses.
    const bool has_replaced_own = std::ranges::any_of(copies_in(std::span(&answer, 1)), [&](const StateCopy& copy) {
      return copy.open && claim_of(copy.history, {{own.cluster}}) == Claim::recovery;
    });
    if (!is_own && !has_replaced_own) continue;
    step = verdict::Wait{"it rejoins once the others have a leader"};
    if (!answer.report->leads) continue;
    if (own.recent_rejoins >= engine::damage_per_day_max)
      return verdict::Wait{"its disk is failing: damage has made it rejoin " + std::to_string(own.recent_rejoins) +
                           " times within a day; replace the disk, or delete the file SCRUB in the data directory to try again"};
    if (!has_sound_majority(answer, own.name, answers, question_to(answer)))
      return verdict::Wait{"it rejoins once a majority of the others has stored a new log entry"};
    if (has_replaced_own)
      return verdict::SetAside{answer.name + " leads the cluster that a recovery has put in the place of its own"};
    const std::string reason = answer.name + " leads a majority that has all the data";
    if (own.has_room || own.cluster.is_zero()) return verdict::SetAside{reason};
    return verdict::Discard{reason + ", and the disk has no room for two copies"};
  }
  return step;
}

}  // namespace conclave::evidence
