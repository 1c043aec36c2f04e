#include "member_records.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/history.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/engine/first_revision.hpp"
#include "conclave/engine/member_id.hpp"

namespace conclave::engine {
namespace {

/// A member may come back with other addresses or in another zone, but its data directory stays the same.
template <class Source>
void record_place(raft::Member& member, Incarnation incarnation, const Source& source, bool never_leads) {
  if (member.incarnation.is_zero()) member.incarnation = incarnation;
  if (source.client_address.empty() || member.incarnation != incarnation) return;
  member.client_address = source.client_address;
  member.http_address = source.http_address;
  member.zone = source.zone;
  member.never_leads = never_leads;
}

}  // namespace

void MemberRecords::update() {
  if (!context_.core.is_leader() || !context_.core.membership_committed()) return;
  const Config& own = context_.config;
  const raft::Membership& recorded = context_.core.membership();
  std::vector<raft::Member> members = recorded.members;
  for (raft::Member& member : members) {
    if (member.id == own.self) record_place(member, own.incarnation, own, own.never_lead);
    // A report from before the link closed may be of a directory that was lost, whose member has been added again since.
    const PeerHealth& peer = context_.peers[member.id];
    if (!peer.connected) continue;
    record_place(member, peer.incarnation, peer.report, peer.report.never_leads);
    const std::string& name = peer.report.name;
    const bool is_free = is_member_name(name) && std::ranges::count(members, name, &raft::Member::name) == 0;
    if (is_nameless(member) && member.incarnation == peer.incarnation && is_free) member.name = name;
  }
  raft::Timeline timeline = next_timeline();
  if (members == recorded.members && timeline == recorded.timeline) return;
  static_cast<void>(context_.core.propose_records(std::move(members), std::move(timeline)));
}

/// A cluster that 0.1.0 founded has no timeline either, and adopts one.
raft::Timeline MemberRecords::next_timeline() const {
  raft::Timeline timeline = context_.core.membership().timeline;
  if (loss_acknowledged_) timeline.loss.clear();
  if (context_.core.membership().voters.size() >= timeline.former_voters) timeline.former_voters = 0;
  if (!timeline.id.is_zero()) {
    timeline.backup_place = backup_.next_place();
    return timeline;
  }
  const bool founding = std::exchange(timeline.founding, false);
  if (!context_.timeline.id.is_zero()) return context_.timeline;
  timeline.id = timeline.recovered ? recovered_timeline_id(timeline.parent, drawn_timeline_)
                                   : restored_timeline_id(timeline.parent, drawn_timeline_);
  // Members that were restored one by one cannot agree on a time, so the leader reads the clock for all.
  if (context_.awaits_revision() && context_.ports.wall_clock)
    timeline.branch.first_revision = first_revision(timeline.branch.first_revision, context_.ports.wall_clock());
  timeline.adopted = !founding;
  timeline.login_secret = context_.config.login_secret;
  return timeline;
}

}  // namespace conclave::engine
