#include "long_apply.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "parts.hpp"

namespace conclave::engine {
namespace {

/// So many leases are copied in a few milliseconds. More are copied only for an entry that takes longer than their copy.
constexpr std::uint64_t leases_always_copied = 10'000;

std::unique_ptr<mvcc::Machine> stand_in_for(const mvcc::Machine& machine, const std::vector<mvcc::Table>& tables) {
  auto stand_in = std::make_unique<mvcc::Machine>();
  bool made = stand_in->restore(machine.meta()).has_value();
  for (const mvcc::Table table : tables)
    machine.for_each_row(table, [&](const mvcc::Row& row) { made = made && stand_in->restore(row).has_value(); });
  made = made && stand_in->finish_restore().has_value();
  CONCLAVE_ASSERT(made);
  return stand_in;
}

LongApply::Sizes sizes_of(const mvcc::Machine& machine) {
  return {machine.key_count(), machine.data_bytes(), machine.lease_count(), machine.short_of_room()};
}

/// Whether handling the event needs nothing of the machine but its meta row, and changes no watch.
bool concerns_only_raft(const Event& event) {
  if (const auto* said = std::get_if<PeerSaid>(&event))
    return std::holds_alternative<raft::Message>(said->message) || std::holds_alternative<ReadIndexAsk>(said->message) ||
           std::holds_alternative<LatencyProbe>(said->message);
  // The log goes on meanwhile, so what stops it must not wait.
  return std::holds_alternative<LogDurable>(event) || std::holds_alternative<LogEntries>(event) ||
         std::holds_alternative<StorageFailed>(event) || std::holds_alternative<DiskSpace>(event);
}

}  // namespace

void LongApply::run() {
  result = machine->apply(entry->id.index, entry->id.term, batch);
  for (const mvcc::EventBatchPtr& events : result.events) {
    for (auto& [group, wanted] : events_by_group.emplace_back(watches->split(*events)))
      if (!wanted) wanted = events;
    history_bytes += events->size();
  }
}

void Engine::Parts::begin_long_apply(raft::EntryPtr entry, const mvcc::Batch& batch) {
  const mvcc::Machine& machine = *context.machine;
  const LongApply::Sizes sizes = sizes_of(machine);
  std::vector tables{mvcc::Table::access};
  if (sizes.leases <= leases_always_copied || machine.visits_more_than(batch, 4 * sizes.leases))
    tables.push_back(mvcc::Table::leases);
  auto stand_in = stand_in_for(machine, tables);
  long_apply = std::make_shared<LongApply>(LongApply{std::move(entry), std::exchange(arena, {}), batch,
                                                     std::exchange(context.machine, std::move(stand_in)), watches.index(), sizes});
  context.ports.worker->run([work = long_apply] { work->run(); });
}

LoadKeys Engine::Parts::when_to_load_keys() const {
  constexpr std::uint64_t key_overhead_bytes = 100;
  const LongApply::Sizes old = long_apply ? long_apply->before : sizes_of(*context.machine);
  const std::uint64_t bytes = old.data_bytes + old.keys * key_overhead_bytes;
  const Config& config = context.config;
  const bool fits = bytes <= config.replaced_state_bytes_max && (config.memory_max == 0 || bytes <= config.memory_max / 16);
  return fits ? LoadKeys::from_stream : LoadKeys::after_install;
}

/// The snapshot is durable, so nothing can need the old state again.
void Engine::Parts::begin_long_load() {
  // Loading takes seconds for each gigabyte. Native clients that only renew leases move on when they hear of no leader.
  const std::string why = why_loading(context.config.name);
  if (!health().left_behind) lag_grace.begin(context.now);
  proposals.give_up(why, lag_grace);
  turn_clients_away(why);
  if (!context.health.is_leaderless()) watches.tell_leader(false);
  context.health.set_loading_snapshot(true);
  long_apply = std::make_shared<LongApply>();
  long_apply->before = sizes_of(*context.machine);
  context.machine = stand_in_for(*context.machine, {});
}

bool Engine::Parts::answer_while_loading(const Event& event) {
  const auto* const asked = std::get_if<ClientAsked>(&event);
  if (asked == nullptr || std::holds_alternative<WatchCancel>(asked->body) || lag_grace.keeps(asked->connection)) return false;
  if (std::holds_alternative<StatusRequest>(asked->body)) {
    StatusReply reply = status();
    reply.backup.reset();  // the caller's rights are unknown
    context.reply(asked->connection, asked->request, reply);
    return true;
  }
  const std::string why = why_loading(context.config.name);
  context.refuse(asked->connection, asked->request, Errc::no_leader, why);
  watches.on_write_done(asked->connection, asked->request, mvcc::Refused{Errc::no_leader, why, {}});
  return true;
}

/// Whether holders need the event to learn the ages of their leases during a long entry, and the stand-in suffices for it.
bool Engine::Parts::keeps_leases_alive(const Event& event) const {
  if (is_loading() || !held_requests.empty()) return false;  // a request would release the held ones, which may need keys
  if (const auto* said = std::get_if<PeerSaid>(&event))
    return std::holds_alternative<LeaseQuery>(said->message) || std::holds_alternative<LeaseAnswer>(said->message);
  const auto* const asked = std::get_if<ClientAsked>(&event);
  if (asked == nullptr || !context.clients.contains(asked->connection)) return std::holds_alternative<ClientConnected>(event);
  if (const auto* login = std::get_if<LoginRequest>(&asked->body)) {
    // The gateway replaces its connections each minute. Its login is their first request, so it overtakes nothing.
    if (context.usage.client_of(asked->connection)->usage.protocol != ClientProtocol::native) return login->user.empty();
    // A native holder logs in again when it moves here. Requests that it sent before must keep their identity.
    const auto is_earlier_request = [&](const Event& other) {
      const auto* const earlier = std::get_if<ClientAsked>(&other);
      return earlier != nullptr && earlier->connection == asked->connection;
    };
    return accounts.accepts_locally(asked->connection, *login) && std::ranges::none_of(deferred, is_earlier_request);
  }
  const auto* const write = std::get_if<WriteRequest>(&asked->body);
  return write != nullptr && write->is_renewal && write->accepts_ages && !write->has_session;
}

void Engine::Parts::handle_or_defer(Event& event) {
  lag_grace.track_connections(event);
  if (is_loading() && answer_while_loading(event)) return;
  if (long_apply && std::holds_alternative<WorkDone>(event)) {
    end_long_apply();
  } else if (is_loading() && std::holds_alternative<MachineLoaded>(event)) {
    end_long_load(std::get<MachineLoaded>(event));
  } else if (long_apply && !concerns_only_raft(event) && !keeps_leases_alive(event)) {
    deferred.push_back(std::move(event));
  } else {
    handle(event);
  }
}

void Engine::Parts::end_long_apply() {
  const std::shared_ptr<LongApply> done = std::exchange(long_apply, nullptr);
  context.machine = std::move(done->machine);
  on_applied(*done->entry, done->batch, std::move(done->result), done.get());
  load_if_installed();
  apply_queued();
  handle_deferred();
}

void Engine::Parts::end_long_load(MachineLoaded& loaded) {
  // No other install can have begun, because SnapshotStored was deferred.
  CONCLAVE_ASSERT(installing && loaded.meta.last == installing->install_snapshot->last);
  long_apply.reset();
  context.health.set_loading_snapshot(false);
  if (context.core.leader()) watches.tell_leader(true);
  handle_machine(loaded);
  handle_deferred();
}

void Engine::Parts::handle_deferred() {
  if (!long_apply) reads.answer();  // before a tick finds that they have waited too long
  // One of them may begin the next long apply, which defers the rest again.
  for (Event& event : std::exchange(deferred, {})) handle_or_defer(event);
}

}  // namespace conclave::engine
