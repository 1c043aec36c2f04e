#include "conclave/locksmith_fleet/group.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

Task<Result<std::vector<GroupSlot>>> all_slots(Group any, Call call) {
  auto naming = group_names(any.hub(), call);
  Result<std::vector<std::string>> names = co_await std::move(naming);
  if (!names) co_return fail(std::move(names.error()));
  std::vector<GroupSlot> slots;
  for (const std::string& name : *names) {
    const Group group = any.sibling(name);
    auto asked = execute<RangeResult>(any.store(), newest(rows_of(group.directory("slot"))), call);
    auto rows = co_await std::move(asked);
    if (!rows) co_return fail(std::move(rows.error()));
    for (const KeyValue& kv : rows->kvs)
      slots.push_back({group, {kv.key, 0, kv.create_revision, claim_from_json(kv.value), false}});
  }
  co_return slots;
}

Task<Result<std::vector<SlotView>>> other_member_slots(Group own, std::string machine, Call call) {
  auto reading = all_slots(own, call);
  Result<std::vector<GroupSlot>> slots = co_await std::move(reading);
  if (!slots) co_return fail(std::move(slots.error()));
  std::vector<SlotView> others;
  for (GroupSlot& one : *slots) {
    const bool is_own = one.slot.claim.machine == machine && one.group.name() == own.name();
    if (!is_own && !one.slot.claim.members.empty()) others.push_back(std::move(one.slot));
  }
  co_return others;
}

}  // namespace conclave::locksmith::fleet
