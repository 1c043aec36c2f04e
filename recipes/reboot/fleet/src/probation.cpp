#include "probation.hpp"

#include <algorithm>
#include <set>

#include "conclave/base/parse_number.hpp"
#include "conclave/locksmith_core/machine_status.hpp"
#include "conclave/recipes_core/waiting.hpp"
#include "reading.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// Asking all would cost a write by every machine for every reboot. A quick failure shows on the newest, and a slow one on the
/// oldest, which is asked too. The others still report at their own interval.
constexpr std::uint64_t newest_asked_max = 4;
constexpr Duration report_request_timeout = seconds(10);
constexpr Duration slow_report_time = seconds(1);

Call for_one_request(const Group& group, const Call& call) { return {group.store().now() + report_request_timeout, call.stop}; }

bool answers_request(const KeyValue& report, Revision request) {
  return report.mod_revision > request && Revision(leading_number(report.value)) >= request;
}

Task<Result<std::set<std::string>>> machines_to_ask(Group group, Call call) {
  const std::string directory = group.directory("probation");
  RangeOp range;
  range.keys = Keys::prefix(directory);
  range.keys_only = true;
  range.sort_target = SortTarget::create;
  range.sort_order = SortOrder::ascending;
  range.limit = 1;
  std::vector<RangeOp> query(2, range);
  query[1].sort_order = SortOrder::descending;
  query[1].limit = newest_asked_max;
  Result<Ranges> read = co_await read_ranges(group.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  std::set<std::string> machines;
  for (const RangeResult& part : read->parts)
    for (const KeyValue& kv : part.kvs) machines.insert(kv.key.substr(directory.size()));
  co_return machines;
}

Task<Result<bool>> await_report(Group group, std::string machine, Revision request, std::function<void(const std::string&)> on_wait,
                                Call call) {
  Store& store = group.store();
  const std::string key = group.key("probation", machine);
  while (true) {
    std::vector<RangeOp> query{row_of(key), row_of(group.key("known", machine)), row_of(group.key("ask", machine))};
    Result<Ranges> read = co_await read_ranges(store, std::move(query), for_one_request(group, call));
    if (!read) co_return fail(std::move(read.error()));
    if (read->parts[0].kvs.empty()) co_return true;
    if (read->parts[2].kvs.empty()) co_return false;  // a restart of its daemon has dropped the request
    // The response to a write that was sent twice may have a later revision than the write.
    request = std::min(request, read->parts[2].kvs.front().mod_revision);
    if (answers_request(read->parts[0].kvs.front(), request)) co_return true;
    if (!may_go_on(store, call)) co_return false;
    const std::string host = presence_from_json(first_value(read->parts[1])).host;
    const Timer slow(store, store.now() + slow_report_time, [on_wait, name = host.empty() ? machine : host] { on_wait(name); });
    Waiting waiting(store, call);
    waiting.on_events({.keys = Keys::one(key), .from = read->header.revision.next(), .keys_only = true});
    Result<bool> changed = co_await waiting.wait();
    if (!changed) co_return false;
  }
}

/// The daemon deletes the request when it has accepted its machine.
Task<Result<bool>> await_acceptance(Group group, MachineStatus machine, Call call) {
  const std::string key = group.key("accept", machine.id);
  while (true) {
    auto row = co_await execute<RangeResult>(group.store(), newest(row_of(key)), call);
    if (!row) co_return fail(std::move(row.error()));
    if (row->kvs.empty()) co_return true;
    Waiting waiting(group.store(), call);
    waiting.on_events({.keys = Keys::one(key), .from = row->header.revision.next(), .keys_only = true});
    Result<bool> changed = co_await waiting.wait();
    if (!changed)
      co_return fail(changed.error().code,
                     "the daemon of " + machine.name() + " has not answered yet, but may still do so; see `locksmithctl machines`");
  }
}

}  // namespace

Task<Result<bool>> await_reports(Group group, std::string own, std::function<void(const std::string&)> on_wait, Call call) {
  Result<std::set<std::string>> machines = co_await machines_to_ask(group, for_one_request(group, call));
  if (!machines) co_return fail(std::move(machines.error()));
  machines->erase(own);
  if (machines->empty()) co_return true;
  Txn txn;
  for (const std::string& machine : *machines) txn.then(put(group.key("ask", machine), own));
  Result<Reply> asked = co_await execute(group.store(), write_of(std::move(txn)), for_one_request(group, call));
  if (!asked) co_return fail(std::move(asked.error()));
  for (const std::string& machine : *machines) {
    Result<bool> reported = co_await await_report(group, machine, asked->header.revision, on_wait, call);
    if (!reported || !*reported) co_return reported;
  }
  co_return true;
}

Task<Result<bool>> end_restored_probations(Group group, Call call) {
  std::vector<RangeOp> query(1, rows_of(group.directory("unhealthy")));
  Result<Ranges> read = co_await read_ranges(group.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  for (const KeyValue& kv : read->parts[0].kvs) {
    const Presence record = presence_from_json(kv.value);
    if (!record.on_probation || record.cluster == read->header.cluster) continue;
    Txn txn;
    txn.when(Compare::mod_revision_is(kv.key, kv.mod_revision)).then(erase(kv.key));
    Result<Reply> reply = co_await execute(group.store(), write_of(std::move(txn)), call);
    if (!reply) co_return fail(std::move(reply.error()));
  }
  co_return true;
}

Task<Result<bool>> Group::accept_machine(Group self, std::string machine, std::string by, Call call) {
  Result<GroupView> view = co_await self.look(call);
  if (!view) co_return fail(std::move(view.error()));
  const MachineView* const known = machine_of(*view, machine);
  if (known == nullptr) co_return false;
  const std::vector<MachineStatus> statuses = machine_statuses(*view, self.store().wall_millis());
  const MachineStatus& status = *std::ranges::find(statuses, machine, &MachineStatus::id);
  if (Result<bool> needed = needs_acceptance(status); !needed || !*needed) co_return needed;
  Txn txn;
  if (known->presence)
    txn.then(put(self.key("accept", machine), known->presence->boot));
  else
    txn.when(Compare::missing(self.key("alive", machine)))
        .then(erase(self.key("unhealthy", machine)))
        .then(erase(self.key("trial", machine)));
  const std::string& problem = status.suspect.empty() ? status.detail : status.suspect;
  txn.then(self.entry_op({0, Deed::accepted, machine, status.host, status.has_regressed ? status.failure : problem, by}));
  Result<Reply> reply = co_await execute(self.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  if (!succeeded(*reply)) co_return fail(Errc::invalid_argument, status.name() + " has just returned; check its state again");
  if (!known->presence) co_return true;
  Result<bool> accepted = co_await await_acceptance(self, status, call);
  co_return accepted;
}

}  // namespace conclave::locksmith::fleet
