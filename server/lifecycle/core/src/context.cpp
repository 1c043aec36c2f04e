#include "context.hpp"
#include <algorithm>
#include <utility>
#include "conclave/base/assert.hpp"
#include "mutants.hpp"

namespace conclave::lifecycle {

void Context::wait_as(OwnView view, const std::string& reason) {
  CONCLAVE_ASSERT(!runs_engine(view.report.state) && !self.incarnation.is_zero());
  waiting = std::move(view);
  waiting->self = self;
  waiting->report.waits_for = reason;
}

void Context::announce(const std::string& reason) {
  constexpr Duration reminder_interval = seconds(60);
  constexpr Duration warn_after = seconds(10);  // members that are started together wait for each other too
  waiting.value().report.waits_for = reason;
  if (announced.empty()) warn_from = now + warn_after;
  const bool is_first_warning = announced_at < warn_from && now >= warn_from;
  if (reason == announced && now - announced_at < reminder_interval && !is_first_warning) return;
  if (now >= warn_from)
    log.warning("waiting to start", {{"why", reason}});
  else
    log.info("waiting to start", {{"why", reason}});
  announced = reason;
  announced_at = now;
}

void Context::stop_waiting() {
  waiting.reset();
  announced.clear();
}

OwnView Context::unread_view() const {
  return {.self = self,
          .report = {.state = MemberState::closed,
                     .obstacle = "it has data of cluster " + to_string(self.cluster) + "; run `conclavectl doctor`"},
          .administrators = Administrators{.access_control = true, .is_known = false}};
}

OwnView Context::closed_view(const std::optional<OwnView>& data) const {
  OwnView view = unread_view();
  view.report.copies = {{.history = {{self.cluster}}}};
  view.administrators = Administrators{true};
  if (!data) return view;
  view.report.voters = data->report.voters;
  view.report.copies = {data->report.copies.at(0)};
  view.report.copies[0].open = view.report.copies[0].serves = false;
  view.membership = data->membership;
  view.administrators = data->administrators;
  return view;
}

void Context::complete(PeerReport& report) const {
  report.client_address = config.client_address;
  report.name = self.name;
  for (StateCopy& copy : report.copies) {
    if (!rival || copy.history.cluster != self.cluster) continue;
    copy.successor_revision = rival->successor_revision;
    copy.successor_is_unconfirmed = rival->is_unconfirmed;
  }
  if (!known_commit.is_zero()) report.backup_index = known_commit;
  if (set_aside) report.copies.push_back(*set_aside);
  report.recovering = report.recovering || (order && order->kind == Order::Kind::recover);
  if (!report.recovering || report.state != MemberState::empty) return;
  report.state = MemberState::blocked;
  report.obstacle = "it is recovering the cluster";
}

void Context::complete(OwnView& view) const {
  complete(view.report);
  view.callers = left_behind;
  view.callers.insert(view.callers.end(), peers.begin(), peers.end());
  for (ListedMember& caller : waiting ? caller_addresses() : std::vector<ListedMember>()) view.callers.push_back(std::move(caller));
}

/// Until a recovered cluster has its voters back, it keeps calling its old peers. One of them may have recovered the cluster too,
/// behind a broken link, and the two must meet. A member whose timeline was replaced keeps the peers that have shown it.
void Context::follow(const raft::Membership& membership) {
  const std::vector<ListedMember> earlier = std::exchange(peers, evidence::addresses_in(membership));
  // Until its log arrives, a joining member knows only the voters that admitted it, and those may yield to another history.
  const bool is_joining = std::ranges::count(peers, self.name, &ListedMember::name) == 0;
  const bool is_whole = !is_joining && membership.voters.size() >= membership.timeline.former_voters;
  if (peers_note.empty() || (is_whole && !is_replaced())) return;
  for (const ListedMember& peer : earlier)
    if (std::ranges::count(peers, peer.name, &ListedMember::name) == 0) peers.push_back(peer);
}

std::vector<ListedMember> Context::contacts(std::span<const PeerAnswer> answers) const {
  std::vector<ListedMember> known = known_members(config, self);
  known.insert(known.end(), peers.begin(), peers.end());
  return peers_to_ask(self.name, known, answers);
}

action::RecordPeers Context::record_peers() const {
  std::vector<ListedMember> all = peers;
  all.insert(all.end(), left_behind.begin(), left_behind.end());
  return {encode_peers({self.name, self.token, probe(std::move(all)).peers})};
}

std::vector<ListedMember> Context::caller_addresses() const {
  std::vector<ListedMember> members;
  for (const auto& [name, caller] : callers)
    if (!caller.member.peer_address.empty()) members.push_back(caller.member);
  return members;
}

action::TakeSurvey Context::survey(OwnView view) const {
  complete(view);
  return {std::move(view), order ? order->recovery.keep : std::nullopt};
}

action::Probe Context::probe(std::vector<ListedMember> targets, bool roll_call) const {
  std::erase_if(targets, [&](const ListedMember& peer) { return peer.name == self.name; });
  return {std::move(targets), roll_call};
}

bool Context::learn(const OwnView& own, Sightings seen) {
  seen.known = rival;
  const std::optional<Rival> found = find_rival(own, seen);
  if (!found || (mutants::check_only_with_members && !config.start.waits_for_all)) return false;
  const Rival both = combine(rival, *found);
  // The next recovery adds the margin, so the successor's ordinary writes need no new note.
  const Revision known = is_replaced() ? rival->successor_revision.plus(evidence::revision_margin / 2) : Revision();
  if (rival && found->successor_revision <= known && both.is_unconfirmed == rival->is_unconfirmed) return false;
  if (!found->reason.empty()) {
    log.warning("this member's timeline must not serve", {{"why", found->reason}});
  } else if (found->replaces()) {
    log.warning("a recovery has replaced this member's timeline", {{"shown_by", found->witness}});
  } else {
    log.error("another cluster claims to replace this one",
              {{"why", found->witness + " has another history; run `conclavectl doctor`"}});
  }
  rival = both;
  return true;
}

action::Remember Context::remember() const { return {mutants::forget_successor ? "" : encode_rival(rival)}; }

void Context::remembered(const Result<void>& written) const {
  if (!written) log.error("cannot record the other history", {{"why", written.error().message()}});
}

bool Context::has_order() {
  if (order && order->kind == Order::Kind::set_aside && order->given_up != self.cluster) order.reset();
  return order.has_value();
}

action::Exit Context::cannot_start(const Error& why) const {
  const char* const remedy = why.code != Errc::corruption
                                 ? ""
                                 : "; if this is the data directory, replace the member with "
                                   "`conclavectl member replace`, or restore a backup if no quorum is left";
  log.error("cannot start", {{"why", why.message() + remedy}});
  return {action::Exit::Kind::failed};
}

action::Exit Context::cannot_go_on(const Error& why) const {
  log.error("stopped, cannot go on", {{"why", why.message()}});
  return {action::Exit::Kind::failed};
}

}  // namespace conclave::lifecycle
