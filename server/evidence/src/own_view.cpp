#include "conclave/evidence/own_view.hpp"
#include "conclave/base/alarms.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/engine/ancestry.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/raft/log_loss.hpp"
#include "mutants.hpp"

namespace conclave::evidence {

MemberId Identity::id() const { return member.is_zero() ? engine::member_id(token, name) : member; }

const StateCopy& OwnView::data() const {
  CONCLAVE_ASSERT(!report.copies.empty() && report.copies.front().kind == StateCopy::Kind::member);
  return report.copies.front();
}

void describe_engine(const engine::Engine& engine, PeerReport& report) {
  const raft::Core& core = engine.core();
  const engine::StatusReply status = engine.status();
  const Index last = core.status().last;
  report.copies = {{.history = engine::history_of(status.cluster, core.membership().timeline)}};
  StateCopy& copy = report.copies.front();
  copy.history.timeline = engine.timeline().id;
  copy.term = core.term_at(last).value_or(Term());
  copy.index = last;
  copy.revision = engine.revision_with_log();
  copy.open = true;
  copy.serves = core.leader().has_value();
  report.log_lost = raft::log_loss(core).has_value();
  const Alarm* const alarm = mutants::trust_dead_disk ? nullptr : alarm_that(Alarm::stores_nothing, status.alarms);
  report.stored = mutants::trust_dead_disk ? Index(UINT64_MAX) : std::min(status.durable, status.committed);
  if (alarm == nullptr && engine.scrub().damaged == 0) return;
  report.state = MemberState::impaired;
  report.obstacle = engine.scrub().damaged != 0 ? "its data is damaged; run `conclavectl scrub`" : alarm->remedy;
}

OwnView view_of(const Identity& self, const engine::Engine& engine) {
  const raft::Core& core = engine.core();
  OwnView view{self, peering::report_to({}, core.membership(), core.is_leader() && core.membership_committed(), false),
               core.membership()};
  describe_engine(engine, view.report);
  view.status = engine.status();
  view.scrub = engine.scrub();
  view.last_change = engine.last_change();
  view.membership_index = core.membership_index();
  const auto loss = raft::log_loss(core);
  view.must_replace_log = loss && loss->replaceable;
  return view;
}

std::vector<ListedMember> addresses_in(const raft::Membership& membership) {
  std::vector<ListedMember> members;
  members.reserve(membership.members.size());
  for (const raft::Member& member : membership.members) members.push_back({member.name, member.peer_address});
  return members;
}

}  // namespace conclave::evidence
