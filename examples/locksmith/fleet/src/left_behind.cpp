#include "conclave/locksmith_fleet/left_behind.hpp"

#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

Task<Result<std::optional<LeftBehind>>> find_left_behind(Group own,
                                                         std::function<bool(const Group& group, const SlotView& slot)> is_it,
                                                         Call call) {
  auto naming = group_names(own.hub(), call);
  Result<std::vector<std::string>> names = co_await std::move(naming);
  if (!names) co_return fail(std::move(names.error()));
  for (const std::string& name : *names) {
    const Group group = own.sibling(name);
    auto asked = execute<RangeResult>(own.store(), newest(rows_of(group.directory("slot"))), call);
    auto rows = co_await std::move(asked);
    if (!rows) co_return fail(std::move(rows.error()));
    for (const KeyValue& kv : rows->kvs) {
      SlotView slot{kv.key, 0, kv.create_revision, claim_from_json(kv.value), false};
      if (is_it(group, slot)) co_return LeftBehind{group, std::move(slot)};
    }
  }
  co_return std::nullopt;
}

}  // namespace conclave::locksmith::fleet
