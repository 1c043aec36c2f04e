#include <algorithm>
#include <set>

#include "conclave/base/parse_number.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/recipes_core/names.hpp"
#include "reading.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// What a key has after its directory.
std::string name_in(const KeyValue& kv, const std::string& directory) { return kv.key.substr(directory.size()); }

std::uint64_t number_of(const std::string& digits) {
  std::uint64_t number = 0;
  for (const char c : digits) {
    if (c < '0' || c > '9' || number > slots_max) return slots_max + 1;  // of no slot that is ever given
    number = number * 10 + static_cast<std::uint64_t>(c - '0');
  }
  return number;
}

/// Zero if the key is missing or holds no number.
ClusterId cluster_id_in(const RangeResult& row) {
  const std::string text = first_value(row);
  return ClusterId(leading_number(text));
}

}  // namespace

Task<Result<Ranges>> read_ranges(Store& store, std::vector<RangeOp> ranges, Call call) {
  Txn query;
  for (const RangeOp& range : ranges) query.then(range);
  auto txn = co_await execute<TxnResult>(store, read_of(std::move(query)), call);
  if (!txn) co_return fail(std::move(txn.error()));
  Ranges read{{}, txn->header};
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    auto part = result_at<RangeResult>(txn->results, i);
    if (!part) co_return fail(std::move(part.error()));
    if (part->more && ranges[i].limit == 0)
      co_return fail(Errc::too_large, "the reboot group does not fit into one response; split it into smaller groups");
    read.parts.push_back(std::move(*part));
  }
  co_return read;
}

GroupView policy_view(const Group& group, const Ranges& ranges) {
  GroupView view;
  view.name = group.name();
  view.revision = ranges.header.revision;
  view.cluster = ranges.header.cluster;
  const RangeResult& row = ranges.parts.front();
  if (row.kvs.empty()) return view;
  view.policy_revision = row.kvs.front().mod_revision;
  auto policy = parse_policy(row.kvs.front().value);
  if (policy)
    view.policy = std::move(*policy);
  else
    view.broken = policy.error().context;
  return view;
}

SlotView slot_from(const Group& group, const KeyValue& kv) {
  return {kv.key, number_of(name_in(kv, group.directory("slot"))), kv.create_revision, claim_from_json(kv.value), false};
}

Task<Result<GroupView>> Group::look_at_own(Group self, std::string machine, Call call) {
  // The machine's key names its slot, so a holder needs a second read to get both at one revision.
  std::string slot;
  while (true) {
    std::vector<RangeOp> query{row_of(self.budget_), row_of(self.key("machine", machine)), row_of(self.key("wish", machine)),
                               row_of(self.rest_key()), row_of(self.rest_after_release_key()), row_of(self.resumed_key())};
    const bool has_slot = slot.starts_with(self.directory("slot"));
    if (has_slot) query.push_back(row_of(slot));
    Result<Ranges> read = co_await read_ranges(self.store(), std::move(query), call);
    if (!read) co_return fail(std::move(read.error()));
    const std::vector<RangeResult>& parts = read->parts;
    if (first_value(parts[1]) != slot) {
      slot = first_value(parts[1]);
      continue;
    }
    GroupView view = policy_view(self, *read);
    for (const KeyValue& kv : parts[2].kvs) view.wishes.push_back({machine, wish_from_json(kv.value), kv.mod_revision});
    view.is_resting = !parts[3].kvs.empty();
    view.rests_after_release = !parts[4].kvs.empty();
    view.resumed_in = cluster_id_in(parts[5]);
    if (has_slot && !parts[6].kvs.empty()) view.slots.push_back(slot_from(self, parts[6].kvs.front()));
    co_return view;
  }
}

Task<Result<GroupView>> Group::look_at(Group self, Call call) {
  const auto all = [&](std::string_view part) { return rows_of(self.directory(part)); };
  std::vector<RangeOp> query{row_of(self.budget_),
                             all("slot"),
                             all("queue"),
                             all("known"),
                             all("alive"),
                             row_of(self.rest_key()),
                             all("lost"),
                             all("due"),
                             all("wish"),
                             all("visitor"),
                             row_of(self.rest_after_release_key()),
                             all("unhealthy"),
                             row_of(self.frozen_key()),
                             all("exempt"),
                             row_of(self.resumed_key()),
                             all("trial")};
  Result<Ranges> read = co_await read_ranges(self.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  const std::vector<RangeResult>& parts = read->parts;
  GroupView view = policy_view(self, *read);
  view.resumed_in = cluster_id_in(parts[14]);
  view.notice.reason = first_value(parts[12]);
  for (const KeyValue& kv : parts[13].kvs) view.notice.exempt = name_in(kv, self.directory("exempt"));
  std::set<std::string> due;
  for (const KeyValue& kv : parts[7].kvs) due.insert(name_in(kv, self.directory("due")));
  for (const KeyValue& kv : parts[1].kvs) {
    SlotView slot = slot_from(self, kv);
    slot.is_past_auto_release = slot.claim.auto_release && !due.contains(slot.claim.machine);
    view.slots.push_back(std::move(slot));
  }
  for (const KeyValue& kv : parts[2].kvs) view.waiters.push_back({kv.key, kv.create_revision, claim_from_json(kv.value)});
  std::map<std::string, Presence> alive;
  for (const KeyValue& kv : parts[4].kvs) alive[name_in(kv, self.directory("alive"))] = presence_from_json(kv.value);
  std::map<std::string, const KeyValue*> unhealthy;
  for (const KeyValue& kv : parts[11].kvs) unhealthy[name_in(kv, self.directory("unhealthy"))] = &kv;
  std::map<std::string, Trial> trials;
  for (const KeyValue& kv : parts[15].kvs) trials[name_in(kv, self.directory("trial"))] = trial_from_json(kv.value);
  std::set<std::string> lost;
  for (const KeyValue& kv : parts[6].kvs) lost.insert(name_in(kv, self.directory("lost")));
  std::set<std::string> with_daemon;
  for (const KeyValue& kv : parts[3].kvs) {
    MachineView machine;
    machine.id = name_in(kv, self.directory("known"));
    machine.host = presence_from_json(kv.value).host;
    if (const auto found = alive.find(machine.id); found != alive.end()) machine.presence = found->second;
    if (const auto found = unhealthy.find(machine.id); found != unhealthy.end()) {
      machine.last_unhealthy = presence_from_json(found->second->value);
      machine.unhealthy_since = found->second->mod_revision;
    }
    if (const auto found = trials.find(machine.id); found != trials.end()) machine.trial = found->second;
    machine.was_auto_released = lost.erase(machine.id) > 0;
    with_daemon.insert(machine.id);
    view.machines.push_back(std::move(machine));
  }
  for (const KeyValue& kv : parts[9].kvs) {
    std::string id = name_in(kv, self.directory("visitor"));
    if (with_daemon.contains(id)) continue;
    MachineView machine;
    machine.was_auto_released = lost.erase(id) > 0;
    machine.id = std::move(id);
    machine.has_daemon = false;
    view.machines.push_back(std::move(machine));
  }
  view.unknown_lost = lost.size();
  view.is_resting = !parts[5].kvs.empty();
  view.rests_after_release = !parts[10].kvs.empty();
  for (const KeyValue& kv : parts[8].kvs)
    view.wishes.push_back({name_in(kv, self.directory("wish")), wish_from_json(kv.value), kv.mod_revision});
  co_return view;
}

/// The group's own record stands before all that belongs to it, and after that nothing else of it: two reads a group.
Task<Result<std::vector<std::string>>> group_names(HubPtr hub, Call call) {
  const std::string all = key_of(kind::reboot, "");
  const std::string end = all.substr(0, all.size() - 1) + '0';  // what comes after '/'
  std::vector<std::string> names;
  std::string from = all;
  while (true) {
    RangeOp op;
    op.keys = Keys::range(from, end);
    op.limit = 1;
    op.keys_only = true;
    auto range = co_await execute<RangeResult>(hub->store(), newest(std::move(op)), call);
    if (!range) co_return fail(std::move(range.error()));
    if (range->kvs.empty()) co_return names;
    const std::string& key = range->kvs.front().key;
    const std::size_t inside = key.find("//", all.size());
    const std::string name = key.substr(all.size(), inside == std::string::npos ? inside : inside - all.size());
    if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(name);
    from = inside == std::string::npos ? key + std::string(1, '\0') : key.substr(0, inside) + "/0";
  }
}

}  // namespace conclave::locksmith::fleet
