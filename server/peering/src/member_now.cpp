#include "conclave/peering/member_now.hpp"

#include "conclave/engine/ancestry.hpp"
#include "conclave/engine/engine.hpp"

namespace conclave::peering {

MemberNow member_now(const engine::Engine& engine) {
  const raft::Core& core = engine.core();
  return {.leader = core.leader().value_or(MemberId()),
          .term = core.term(),
          .revision = engine.machine().revision(),
          .has_entries = !core.term().is_zero(),
          .machine_version = engine.machine().meta().machine_version,
          .membership = core.membership_index(),
          .membership_committed = core.membership_committed(),
          .timeline = engine.timeline().id,
          .restored_from = engine.timeline().restored_from,
          .requests = engine::RequestLimits::set_in(core.membership().settings),
          .ancestry = engine::ancestry_of(engine.timeline())};
}

}  // namespace conclave::peering
