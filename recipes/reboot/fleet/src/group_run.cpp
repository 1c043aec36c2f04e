#include <algorithm>

#include "conclave/base/text.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "reading.hpp"
#include "requests.hpp"

/// A group's runs in the store.
namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

constexpr std::size_t objections_shown_max = 5;

Result<void> check_machines(const Run& run, const GroupView& view) {
  std::vector<std::string> objections;
  for (const std::string& id : run.machines) {
    const std::string why = why_no_run(view, id);
    const MachineView* const machine = machine_of(view, id);
    if (!why.empty()) objections.push_back((machine == nullptr || machine->host.empty() ? id : machine->host) + " (" + why + ")");
  }
  if (objections.empty()) return {};
  const std::size_t more = objections.size() - std::min(objections.size(), objections_shown_max);
  objections.resize(objections.size() - more);
  return fail(Errc::unsupported,
              "no action can run on " + joined(objections, ", ") + (more == 0 ? "" : " and " + std::to_string(more) + " more"));
}

/// Whether the run was stored, which it is not if its record has changed since `read`.
Task<Result<bool>> replace_run(Group group, RunView read, Run run, Call call) {
  const std::string key = group.run_key();
  Txn txn;
  txn.when(read.modified.is_zero() ? Compare::missing(key) : Compare::mod_revision_is(key, read.modified));
  txn.then(put(key, to_json(run)));
  Result<Reply> reply = co_await execute(group.store(), write_of(std::move(txn)), call);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return succeeded(*reply);
}

}  // namespace

Task<Result<RunView>> Group::read_run(Group self, bool with_results, Call call) {
  const std::string results = self.directory("result");
  std::vector<RangeOp> query{row_of(self.run_key()), row_of(self.failed_run_key())};
  if (with_results) query.push_back(rows_of(results));
  Result<Ranges> read = co_await read_ranges(self.store(), std::move(query), call);
  if (!read) co_return fail(std::move(read.error()));
  RunView view{.run = run_from_json(first_value(read->parts[0])),
               .modified = read->parts[0].kvs.empty() ? Revision{} : read->parts[0].kvs.front().mod_revision,
               .revision = read->header.revision,
               .failure = decode_run_failure(first_value(read->parts[1]))};
  if (with_results)
    for (const KeyValue& kv : read->parts[2].kvs) view.results[kv.key.substr(results.size())] = run_result_from_json(kv.value);
  co_return view;
}

Task<Result<Run>> Group::write_run(Group self, Run run, Call call) {
  if (const auto valid = check(run); !valid) co_return fail(valid.error());
  while (true) {
    Result<RunView> last = co_await self.look_at_run(true, call);
    if (!last) co_return fail(std::move(last.error()));
    Result<GroupView> view = co_await self.look(call);
    if (!view) co_return fail(std::move(view.error()));
    const Run before = last->run.value_or(Run{});
    if (last->run && run_status(*last, *view).has_waiters)
      co_return fail(Errc::already_exists, "the run '" + title_of(before.action) + "' of " + before.by + " has not ended");
    if (const auto able = check_machines(run, *view); !able) co_return fail(able.error());
    // Machines remember the id of their last run. The clock keeps ids rising when a restore has lost some.
    run.at = self.store().wall_millis();
    run.action.run = std::max({run.at, before.action.run + 1, last->failure.run + 1});
    for (const auto& [machine, result] : last->results) run.action.run = std::max(run.action.run, result.run + 1);
    Result<bool> stored = co_await replace_run(self, std::move(*last), run, call);
    if (!stored) co_return fail(std::move(stored.error()));
    if (*stored) co_return run;
  }
}

Task<Result<bool>> Group::close_run(Group self, std::string by, Call call) {
  while (true) {
    Result<RunView> last = co_await self.look_at_run(true, call);
    if (!last) co_return fail(std::move(last.error()));
    Run run = last->run.value_or(Run{});
    const auto waits = [&](const std::string& machine) { return last->progress_of(machine) <= Progress::waiting; };
    if (!last->is_open() || std::ranges::none_of(run.machines, waits)) co_return false;
    run.cancelled_by = by.empty() ? "an operator" : by;
    Result<bool> stored = co_await replace_run(self, std::move(*last), std::move(run), call);
    if (!stored || *stored) co_return stored;
  }
}

Txn Group::failure_of_run(const RunFailure& failure) const {
  Txn txn;
  const std::string below_all = encode(RunFailure{failure.run});
  txn.when({Keys::one(failed_run_key()), Compare::Target::value, Compare::Relation::greater, 0, below_all});
  txn.otherwise(put(failed_run_key(), encode(failure)));
  return txn;
}

}  // namespace conclave::locksmith::fleet
