#include "conclave/locksmith_fleet/group.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

Task<Result<std::vector<GroupSlot>>> all_slots(Group any, Call call) {
  Result<std::vector<std::string>> names = co_await group_names(any.hub(), call);
  if (!names) co_return fail(std::move(names.error()));
  std::vector<GroupSlot> slots;
  for (const std::string& name : *names) {
    const Group group = any.sibling(name);
    auto rows = co_await execute<RangeResult>(any.store(), newest(rows_of(group.directory("slot"))), call);
    if (!rows) co_return fail(std::move(rows.error()));
    for (const KeyValue& kv : rows->kvs)
      slots.push_back({group, {kv.key, 0, kv.create_revision, claim_from_json(kv.value), false}});
  }
  co_return slots;
}

Task<Result<std::vector<SlotView>>> other_member_slots(Group own, std::string machine, Call call) {
  Result<std::vector<GroupSlot>> slots = co_await all_slots(own, call);
  if (!slots) co_return fail(std::move(slots.error()));
  std::vector<SlotView> others;
  for (GroupSlot& one : *slots) {
    const bool is_own = one.slot.claim.machine == machine && one.group.name() == own.name();
    if (!is_own && !one.slot.claim.members.empty()) others.push_back(std::move(one.slot));
  }
  co_return others;
}

}  // namespace conclave::locksmith::fleet
