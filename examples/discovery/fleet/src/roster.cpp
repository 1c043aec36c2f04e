#include "conclave/discovery_fleet/roster.hpp"

#include <nlohmann/json.hpp>

#include "conclave/base/lenient_json.hpp"
#include "conclave/json/parse.hpp"
#include "listing.hpp"

namespace conclave::discovery {
namespace {

/// Two operations each: half of what a transaction may have by default.
constexpr std::size_t roster_entries_per_txn = 32;

std::string roster_json(const RosterEntry& entry) {
  nlohmann::json object{{"ids", entry.ids}};
  for (const Minimum& minimum : entry.minimums) object["min_available"].push_back(describe(minimum));
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::set<std::string> strings_at(const nlohmann::json& object, const char* field) {
  std::set<std::string> strings;
  if (const auto list = object.find(field); list != object.end())
    for (const auto& one : *list)
      if (one.is_string()) strings.insert(one.get<std::string>());
  return strings;
}

/// The entries to write. One without ids is to be deleted.
RosterEntries roster_changes(const RosterUpdate& update, const PrefixListing& stored) {
  RosterEntries changes = update.entries;
  for (const KeyValue& row : stored.rows) {
    const RosterEntry old = roster_entry_from(row.value);
    RosterEntry& wanted = changes[row.key];
    for (const std::string& id : old.ids)
      if ((update.only_adds || update.kept.contains({row.key, id})) && wanted.ids.insert(id).second)
        wanted.minimums.insert(old.minimums.begin(), old.minimums.end());
    if (wanted == old && !wanted.ids.empty()) changes.erase(row.key);
  }
  return changes;
}

std::vector<Txn> roster_writes(const std::string& machine, const RosterEntries& changes) {
  std::vector<Txn> writes;
  for (const auto& [service, entry] : changes) {
    if (writes.empty() || writes.back().success.size() == 2 * roster_entries_per_txn) writes.emplace_back();
    for (const std::string& key : {key_of({service, machine}, roster_prefix), key_of({machine, service}, roster_index_prefix)})
      writes.back().then(entry.ids.empty() ? Op(DeleteOp{Keys::one(key)}) : Op(PutOp{key, roster_json(entry)}));
  }
  return writes;
}

/// Each service of `machine` that runs on exactly one other machine, as "SERVICE on MACHINE".
Task<Result<std::string>> services_left_on_one_machine(Store& store, std::string machine, Call call) {
  const auto own = co_await list_prefix(store, key_of({machine, ""}, roster_index_prefix), {}, call);
  if (!own) co_return fail(own.error());
  std::string text;
  for (const KeyValue& service : own->rows) {
    const InstanceName directory{service.key, ""};
    const auto roster = co_await list_prefix(store, key_of(directory, roster_prefix), own->revision, call);
    if (!roster) co_return fail(roster.error());
    const auto records = co_await list_prefix(store, key_of(directory), own->revision, call);
    if (!records) co_return fail(records.error());
    std::set<std::string> others;
    for (const KeyValue& row : roster->rows) others.insert(row.key);
    for (const KeyValue& row : records->rows)
      if (const auto record = recipes::core::service_from_json(row.value)) others.insert(machine_of(*record));
    others.erase(machine);
    if (others.size() == 1) text += (text.empty() ? "" : ", ") + service.key + " on " + *others.begin();
  }
  co_return text;
}

}  // namespace

std::string claim_key(std::string_view machine) { return std::string(claims_prefix).append(machine); }

std::string claim_value(const std::string& service) {
  return service.empty() ? "{}" : lenient::text_of(nlohmann::json{{"service", service}});
}

std::string service_in_claim(std::string_view value) {
  return lenient::get<std::string>(parse_json<nlohmann::json>(value, nullptr, false), "service");
}

RosterEntry roster_entry_from(std::string_view json) {
  const auto object = parse_json<nlohmann::json>(json, nullptr, false);
  RosterEntry entry{strings_at(object, "ids")};
  for (const std::string& text : strings_at(object, "min_available"))
    if (const auto minimum = parse_minimum(text)) entry.minimums.insert(*minimum);
  return entry;
}

Task<Result<std::size_t>> update_roster(Store& store, RosterUpdate update, Call call) {
  const auto stored = co_await list_prefix(store, key_of({update.machine, ""}, roster_index_prefix), {}, call);
  if (!stored) co_return fail(stored.error());
  const RosterEntries changes = roster_changes(update, *stored);
  std::vector<Txn> writes = roster_writes(update.machine, changes);
  for (Txn& txn : writes) {
    const auto written = co_await recipes::core::execute(store, Write{std::move(txn)}, call);
    if (!written) co_return fail(written.error());
  }
  co_return changes.size();
}

Task<Result<std::size_t>> forget_machine(Store& store, std::string machine, Call call) {
  const auto registered = co_await list_prefix(store, std::string(services_prefix), {}, call);
  if (!registered) co_return fail(registered.error());
  for (const KeyValue& row : registered->rows)
    if (const auto record = recipes::core::service_from_json(row.value);
        record && has_agent(*record) && machine_of(*record) == machine)
      co_return fail(Errc::invalid_argument,
                     "machine '" + machine + "' still has registered instances; remove their service files, or stop its agent");
  const auto removed = co_await update_roster(store, {machine}, call);
  if (!removed) co_return fail(removed.error());
  // The agent may have returned meanwhile, and a claim that it has made since must stay.
  const Keys claim = Keys::one(claim_key(machine));
  Txn txn;
  txn.when(Compare::exists(claim.begin));
  txn.when({claim, Compare::Target::mod, Compare::Relation::less, registered->revision.next().value(), {}}).then(DeleteOp{claim});
  const auto released = co_await recipes::core::execute(store, Write{std::move(txn)}, call);
  if (!released) co_return fail(released.error());
  if (*removed == 0 && recipes::core::txn_succeeded(*released) != true)
    co_return fail(Errc::key_not_found, "no service has an instance on machine '" + machine + "'; see `conclave-discovery ls`");
  co_return *removed;
}

Task<Result<std::string>> forget_and_report(Store& store, std::string machine, Call call) {
  const auto left = co_await services_left_on_one_machine(store, machine, call);
  if (!left) co_return fail(left.error());
  const auto forgotten = co_await forget_machine(store, machine, call);
  if (!forgotten) co_return fail(forgotten.error());
  std::string line = "forgot the service instances of " + machine;
  if (!left->empty()) line += "; left on one machine, which may reboot unless the service sets min_available: " + *left;
  co_return line;
}

Task<Result<std::string>> forget_if_known(Store& store, std::string machine, Call call) {
  const auto forgotten = co_await forget_and_report(store, machine, call);
  if (forgotten) co_return *forgotten;
  if (forgotten.error().code == Errc::key_not_found) co_return "no service has an instance on " + machine;
  co_return fail(forgotten.error());
}

}  // namespace conclave::discovery
