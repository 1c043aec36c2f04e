#include "conclave/locksmith_fleet/reboot_lock.hpp"

#include <cstdlib>

#include "conclave/base/text.hpp"
#include "conclave/locksmith_core/zone_file.hpp"
#include "conclave/posix/read_file.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

/// Names this kind of client in a group's history.
constexpr const char* history_author = "RebootLock";

std::optional<RebootHolding> holding_of(const RebootView& view, const std::string& machine) {
  for (const RebootHolding& holding : view.holders)
    if (holding.record.machine == machine) return holding;
  return std::nullopt;
}

Result<OffsetAt> read_zone(const std::string& name) {
  if (name == "UTC") return fixed_offset(0);  // needs no database
  const char* const directory = std::getenv("TZDIR");
  const std::string path = std::string(directory != nullptr && *directory != '\0' ? directory : "/usr/share/zoneinfo") + "/" + name;
  // The name comes from the store, and must not lead out of the database.
  const std::string bytes = name.contains("..") ? std::string() : posix::read_file(path).bytes;
  if (auto zone = parse_zone_file(bytes)) return std::move(*zone);
  return fail(Errc::invalid_argument, "cannot read the time zone '" + name + "' of the group's reboot windows from " + path +
                                          "; install tzdata, or correct the group's zone");
}

}  // namespace

Result<void> check_machine_id(const std::string& id) {
  if (id.empty() || id.size() > 128 || !is_alphanumeric_or(id, ".-_"))
    return fail(Errc::invalid_argument, "the machine id '" + id + "' must consist of 1 to 128 letters, digits, '.', '-' and '_'");
  return {};
}

Result<void> check_reboot_slots(std::uint64_t slots) {
  return slots <= 1000 ? Result<void>() : fail(Errc::invalid_argument, "a reboot group can have at most 1000 slots");
}

// --- Taking ---

Task<Result<RebootHolding>> RebootLock::take(RebootLock self, std::string reason, std::int64_t deadline_millis, Call call) {
  const Result<bool> created = co_await self.change({}, call);
  if (!created) co_return fail(created.error());
  const Machine& machine = self.machine_;
  Claim claim{.machine = machine.id,
              .boot = machine.boot,
              .host = machine.host,
              .reason = std::move(reason),
              .by = history_author,
              .deadline = deadline_millis};
  const Result<SlotView> slot = co_await self.group_.take_in_window(std::move(claim), read_zone, call);
  if (!slot) co_return fail(slot.error());
  const Claim& held = slot->claim;
  co_return RebootHolding{{LeaseId{}, slot->key, slot->token},
                          {held.machine, held.boot, held.host, held.reason, held.at, held.deadline}};
}

// --- Looking and giving back ---

Task<Result<RebootView>> RebootLock::look(RebootLock self, Waiters waiters, Call call) {
  Txn query;
  query.then(row_of(self.slots_.group_key()));
  query.then(rows_of(self.slots_.slots_directory()));
  if (waiters == Waiters::listed) query.then(rows_of(self.slots_.queue_directory()));
  auto txn = co_await execute<TxnResult>(self.slots_.store(), read_of(std::move(query)), call);
  if (!txn) co_return fail(std::move(txn.error()));
  const auto budget = result_at<RangeResult>(txn->results, 0);
  const auto slots = result_at<RangeResult>(txn->results, 1);
  const auto queue = waiters == Waiters::listed ? result_at<RangeResult>(txn->results, 2) : RangeResult();
  if (!budget || !slots || !queue) co_return unexpected_response();
  RebootView view;
  view.revision = txn->header.revision;
  view.budget.slots = self.initial_slots_;
  if (!budget->kvs.empty()) {
    const auto record = slots_from_json(budget->kvs.front().value);
    if (!record) co_return fail(Errc::malformed, "the reboot group's settings key does not contain a valid record");
    view.budget = *record;
    view.budget_mod = budget->kvs.front().mod_revision;
  }
  for (const KeyValue& kv : slots->kvs) {
    RebootHolding holding;
    holding.guard = Guard{kv.lease, kv.key, kv.create_revision};
    holding.record = reboot_from_json(kv.value).value_or(RebootRecord{});  // an unreadable one holds its slot all the same
    view.holders.push_back(std::move(holding));
  }
  view.waiters = seats_in(*queue);
  view.over_committed = view.holders.size() > view.budget.slots ? view.holders.size() - view.budget.slots : 0;
  co_return view;
}

Task<Result<std::optional<RebootHolding>>> RebootLock::find(RebootLock self, std::string machine, Call call) {
  if (machine == self.machine_.id) {
    Result<bool> undone = co_await self.slots_.settle(machine, call);
    if (!undone) co_return fail(std::move(undone.error()));
  }
  Result<RebootView> view = co_await look(self, Waiters::omitted, call);
  if (!view) co_return fail(std::move(view.error()));
  co_return holding_of(*view, machine);
}

Task<Result<bool>> RebootLock::give_back(std::string machine, Deed deed, Call call) const {
  return group_.release({std::move(machine), machine_.boot, deed, history_author, {}, {}}, std::move(call));
}

/// Makes the record if there is none.
Task<Result<bool>> RebootLock::change_budget(RebootLock self, Change change, Call call) {
  while (true) {
    auto row = co_await execute<RangeResult>(self.slots_.store(), newest(row_of(self.slots_.group_key())), call);
    if (!row) co_return fail(std::move(row.error()));
    SlotsRecord record;
    record.slots = self.initial_slots_;
    Compare unchanged = Compare::missing(self.slots_.group_key());
    if (!row->kvs.empty()) {
      if (!change.slots && !change.paused) co_return true;
      record = slots_from_json(row->kvs.front().value).value_or(record);
      unchanged = Compare::mod_revision_is(self.slots_.group_key(), row->kvs.front().mod_revision);
    }
    record.slots = change.slots.value_or(record.slots);
    record.paused = change.paused.value_or(record.paused);
    Txn txn;
    txn.when(std::move(unchanged)).then(PutOp{self.slots_.group_key(), to_json(record)});
    Result<Reply> written = co_await execute(self.slots_.store(), Write{std::move(txn), {}}, call);
    if (!written) co_return fail(std::move(written.error()));
    if (txn_succeeded(*written).value_or(false)) co_return true;
  }
}

}  // namespace conclave::locksmith::fleet
