#include <algorithm>
#include "conclave/base/assert.hpp"
#include "conclave/engine/member_id.hpp"
#include "states.hpp"

namespace conclave::lifecycle {
namespace {

/// Connected peers exchange pings.
constexpr Duration peer_silence_max = seconds(3);
/// How often a member without a leader looks for a successor in the backup.
constexpr Duration successor_search_interval = seconds(10);

std::string advice_after(const Context& member, peering::Disowned how) {
  const Config& config = member.config;
  const std::string& name = member.self.name;
  if (how == peering::Disowned::older_history)
    return "Each history lacks the writes that the other acknowledged. To continue the older one, move " + config.data_dir +
           " away and restore from its surviving member (conclave-restore --from DATA_DIR). To keep this one, stop that member and "
           "empty its data directory. Use --members to prevent this";
  if (how == peering::Disowned::other_directory)
    return "Restore the original data directory. If it is lost, " +
           (config.start.waits_for_all ? "" : "run `conclavectl member replace " + name + "` against the other members and ") +
           "start " + name + " with an empty directory";
  // An id that was drawn for the member is not given again, so its directory fits no new entry.
  const bool is_drawn = member.self.id() != engine::member_id(member.self.token, name);
  return "To add it again, " + (is_drawn ? "empty " + config.data_dir + ", " : "") + "run `conclavectl member add " + name + "=" +
         config.peer_address + "` (with --standby for a spare) and start it";
}

}  // namespace

Step Serving::on(Context& member, const Begin&) {
  CONCLAVE_ASSERT(!member.is_replaced());
  member.stop_waiting();
  member.visitors.clear();  // only a new one ends a pause early
  if (member.owner) member.self.incarnation = {};
  member.self.cluster = cluster_id(member.config, member.self);
  auto bootstrap = bootstrap_ ? *bootstrap_ : bootstrap_membership(member.config, member.self);
  if (!bootstrap) return member.cannot_start(bootstrap.error());
  return action::Serve{std::move(*bootstrap), member.known_commit};
}

Step Serving::on(Context& member, const Done<action::Serve>& event) {
  if (!event.outcome) return after_failure(member, event.outcome.error());
  member.self.incarnation = *event.outcome;
  return action::Observe{member.rival.has_value()};
}

std::vector<ListedMember> Serving::unheard_peers(const Context& member) const {
  std::vector<ListedMember> peers = member.contacts();
  std::erase_if(peers, [&](const ListedMember& peer) {
    const auto traffic = traffic_.find(peer.name);
    return traffic != traffic_.end() && traffic->second.count != 0 && member.now - traffic->second.changed < peer_silence_max;
  });
  return peers;
}

/// Silence does not end it. The member with the other history must respond without it, or be retired.
bool Serving::is_split_over(const Context& member) const {
  if (!member.rival || member.is_replaced() || find_rival(view_, {answers_})) return false;
  const std::string& witness = member.rival->witness;
  const auto has_left_it = [&](const PeerAnswer& answer) {
    return answer.name == witness && answer.report &&
           (lacks_data(answer.report->state) || answer.report->history.cluster == member.self.cluster);
  };
  const bool is_retired = std::ranges::count(member.peers, witness, &ListedMember::name) == 0 &&
                          view_.membership.voters.size() >= view_.membership.timeline.former_voters;
  return is_retired || std::ranges::any_of(answers_, has_left_it) ||
         std::ranges::count(unheard_peers(member), witness, &ListedMember::name) == 0;
}

/// The answers are judged by what the member knows now, which may be more than when it probed.
Step Serving::on(Context& member, const Done<action::Observe>& event) {
  view_ = event.outcome.view;
  for (const raft::Member& peer : view_.membership.members) {
    const auto count = event.outcome.traffic.find(peer.id);
    if (count != event.outcome.traffic.end() && traffic_[peer.name].count != count->second)
      traffic_[peer.name] = {count->second, member.now};
  }
  member.follow(view_.membership);
  const auto backup = std::exchange(successors_, std::nullopt);
  if (member.learn(view_, {answers_, backup.value_or(std::vector<StateCopy>()), !backup})) return member.remember();
  if (!is_split_over(member)) return decide(member);
  member.rival.reset();
  return member.remember();
}

Step Serving::on(Context& member, const Done<action::Remember>& event) {
  member.remembered(event.outcome);
  return decide(member);
}

Step Serving::decide(Context& member) {
  // The note comes first, because a member that stops for a visitor knows of it in no other way.
  if (auto request = member.record_peers(); request.peers_note != member.peers_note && member.now >= note_due_) return request;
  Verdict found = judge(view_, {.answers = answers_, .known = member.rival, .known_commit = member.known_commit});
  if (member.has_order() || !std::holds_alternative<verdict::Serve>(found)) {
    verdict_ = std::move(found);
    return action::Stop{Error{Errc::wrong_member, "the cluster has gone on without this member"}};
  }
  if (view_.scrub.needs_rejoin && damaged_ && gives_up(damage_plan_.next(*damaged_, answers_)))
    return action::Stop{Error{Errc::corruption, view_.scrub.problem.substr(0, view_.scrub.problem.rfind(';'))}};
  if (view_.data().serves) {
    timer_ = {};
    backup_due_.reset();
    member.known_commit = {};
  } else if (!backup_due_) {
    backup_due_ = member.now + successor_search_interval;
  }
  // The peer may belong to a successor, of which it tells a revoked machine nothing.
  const auto refuses_key = [](const PeerAnswer& answer) { return answer.failed_with(peering::ProbeFailure::Kind::revoked_key); };
  if (std::ranges::any_of(answers_, refuses_key)) backup_due_ = member.now;
  return action::Pause{member.config.election_timeout};
}

Step Serving::on(Context& member, const Done<action::RecordPeers>& event) {
  if (event.outcome) {
    member.peers_note = member.record_peers().peers_note;
  } else {
    member.log.warning("cannot record the peers", {{"why", event.outcome.error().message()}});
    note_due_ = member.now + seconds(60);
  }
  return decide(member);
}

Step Serving::on(Context& member, const Done<action::Pause>&) {
  damaged_.reset();
  if (view_.scrub.needs_rejoin) return action::InspectDamage{};
  damage_plan_ = {};
  return probe(member);
}

Step Serving::on(Context& member, const Done<action::InspectDamage>& event) {
  if (event.outcome) damaged_ = {member.self.name, member.self.cluster, event.outcome->recent_rejoins};
  return probe(member);
}

Step Serving::probe(const Context& member) {
  if (backup_due_ && member.now >= *backup_due_) return action::FindSuccessors{view_.membership};
  if (view_.data().serves && !damaged_) return probe_with_visitors(member, unheard_peers(member));
  if (!view_.data().serves && timer_.wants_survey(member)) return member.survey(view_);
  std::vector<ListedMember> peers = member.contacts(answers_);
  // After a rollback, only their calls have shown the members that joined later.
  for (ListedMember& caller : view_.data().index < member.known_commit ? member.caller_addresses() : std::vector<ListedMember>())
    if (std::ranges::count(peers, caller) == 0) peers.push_back(std::move(caller));
  return probe_with_visitors(member, std::move(peers));
}

/// A recovered cluster has forgotten its old members, and only their calls show that they are back.
Step Serving::probe_with_visitors(const Context& member, std::vector<ListedMember> peers) {
  visitors_.clear();
  const std::vector<ListedMember> known = member.contacts();
  for (const auto& [name, visitor] : member.visitors) {
    if (name != member.self.name && std::ranges::count(known, visitor.member) + std::ranges::count(peers, visitor.member) == 0)
      visitors_.push_back(visitor.member);
  }
  peers.insert(peers.end(), visitors_.begin(), visitors_.end());
  return member.probe(std::move(peers), damaged_.has_value());
}

Step Serving::on(Context& member, const Done<action::TakeSurvey>& event) {
  timer_.judge(member, event.outcome);
  return probe_with_visitors(member, member.contacts(answers_));
}

Step Serving::on(Context& member, const Done<action::FindSuccessors>& event) {
  successors_ = event.outcome.value_or(std::vector<StateCopy>());
  backup_due_ = member.now + successor_search_interval;
  return probe(member);
}

Step Serving::on(Context& member, const Done<action::Probe>& event) {
  answers_ = event.outcome.value_or(std::vector<PeerAnswer>());  // the transport reports certificate files that cannot be read
  member.left_behind.clear();
  auto answer = answers_.end() - (event.outcome ? std::ssize(visitors_) : 0);
  for (auto visitor = visitors_.begin(); answer != answers_.end(); ++visitor) {
    const bool counts = visitor_counts(view_, *answer);
    if (counts) member.left_behind.push_back(*visitor);
    answer = counts ? answer + 1 : answers_.erase(answer);
  }
  return action::Observe{member.rival.has_value()};
}

Step Serving::on(Context& member, const Done<action::Stop>& event) {
  const action::Stop::Outcome& end = event.outcome;
  const Error why{end.why.code, end.why.context + (end.disowned ? ". " + advice_after(member, *end.disowned) : "")};
  if (why.code == Errc::shutting_down) {
    member.log.info("stopped", {{"why", why.context}});
    return action::Exit{action::Exit::Kind::ok};
  }
  if (end.signalled) return member.cannot_go_on(why);
  if (why.code == Errc::corruption) return Damaged(why, true);
  const bool is_rejected = end.disowned && end.disowned != peering::Disowned::older_history;
  if (why.code != Errc::wrong_member || !(verdict_ || is_rejected)) return member.cannot_go_on(why);
  const StateCopy& own = end.view.data();
  if (member.has_order()) return obey(member, own);
  if (member.is_replaced()) return Inspecting();
  if (verdict_ && gives_up(*verdict_)) return GivingUp{*verdict_, own};
  const auto* rollback = verdict_ ? std::get_if<verdict::RolledBack>(&*verdict_) : nullptr;
  return Excluded(end.view, why, rollback != nullptr ? std::optional(*rollback) : std::nullopt);
}

}  // namespace conclave::lifecycle
