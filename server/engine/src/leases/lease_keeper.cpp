#include "lease_keeper.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/engine/entry_batch.hpp"
#include "mutants.hpp"

namespace conclave::engine {
namespace {

ClusterTime to_cluster_time(raft::Stamp stamp) { return cluster_time_from_millis(static_cast<std::int64_t>(stamp.value())); }
raft::Stamp to_stamp(ClusterTime time) { return raft::Stamp(static_cast<std::uint64_t>(to_millis(time))); }

}  // namespace

std::span<const LeaseId> leases_ended_by(const mvcc::CommandBody& command) {
  if (const auto* expiry = std::get_if<mvcc::ExpireLeases>(&command)) return expiry->ids;
  if (const auto* revoke = std::get_if<mvcc::LeaseRevoke>(&command)) return {&revoke->id, 1};
  if (const auto* close = std::get_if<mvcc::SessionClose>(&command)) return {&close->id, 1};
  return {};
}

LeaseKeeper::LeaseKeeper(Context& context, Proposals& proposals)
    : context_(context), proposals_(proposals), clock_(context.config.election_timeout) {}

ClusterTime LeaseKeeper::known() const { return std::max(to_cluster_time(context_.core.stamp()), context_.machine->stamp()); }

void LeaseKeeper::on_leader_changed() {
  if (!context_.core.is_leader()) return clock_.stop();
  if (clock_.running()) return;
  clock_.start(known(), context_.now);
  expiring_ = false;
  stamp_first_ = true;
  next_time_entry_ = context_.now;
}

void LeaseKeeper::on_tick() { clock_.note_tick(context_.core.ticks(), context_.now); }

void LeaseKeeper::on_applied_stamp(ClusterTime stamp) {
  if (to_stamp(stamp) > context_.core.stamp()) context_.core.set_stamp(to_stamp(stamp));
}

void LeaseKeeper::advance() {
  // on_leader_changed() comes later in the pass that deposes a leader. By then raft may hold the next leader's time, which this
  // clock must not raise (decision 0026).
  if (!context_.core.is_leader()) clock_.stop();
  if (!clock_.running()) return;
  clock_.advance(context_.now, context_.core.quorum_confirmed_tick());
  context_.core.set_stamp(to_stamp(clock_.time()));
}

void LeaseKeeper::propose_due(bool stalled) {
  if (!clock_.running()) return;
  write_time_if_due();
  if (!stalled) expire_due();
}

/// While leases exist their time must be in the log, not only in this leader's memory. These entries also bring the members the
/// quota in force, so a raised one ends its alarm although nobody writes.
void LeaseKeeper::write_time_if_due() {
  const bool needed = context_.machine->lease_count() != 0 || context_.machine->short_of_room();
  if (!needed || context_.now < next_time_entry_) return;
  const bool fresh = clock_.time() - context_.machine->stamp() < context_.config.time_entry_interval;
  if (fresh && !stamp_first_) return;
  if (!proposals_.propose_time(clock_.time())) return;
  stamp_first_ = false;
  next_time_entry_ = context_.now + context_.config.time_entry_interval;
}

void LeaseKeeper::expire_due() {
  if (expiring_ || context_.now < next_expiry_ || !context_.core.is_term_committed()) return;
  const auto due = context_.machine->leases_due(clock_.time(), context_.config.expire_batch_max);
  if (due.empty()) return;
  expiring_ = true;
  const std::size_t count = due.size();
  const Term term = context_.core.term();
  proposals_.submit({Identity::of_member(), context_.ports.batches.expire_leases(due), false, false, std::nullopt},
                    [this, count, term](const Outcome& outcome) {
                      if (term == context_.core.term()) expiring_ = false;
                      if (outcome) context_.counters.leases_expired += count;
                    });
  next_expiry_ = context_.now + context_.config.expire_interval;
}

bool LeaseKeeper::scan_unapplied(const raft::EntryId& last) {
  if (ending_as_of_ == last) return true;
  ending_.clear();
  newest_stamp_ = {};
  for (const raft::EntryPtr& entry : context_.core.unapplied()) {
    Arena arena;
    const auto batch = batch_of(*entry, *context_.machine, context_.ports.batches, arena);
    if (!batch) return false;
    newest_stamp_ = std::max(newest_stamp_, batch->stamp);
    for (const mvcc::Command& command : batch->commands)
      for (const LeaseId id : leases_ended_by(command.body)) ending_.insert(id);
  }
  ending_as_of_ = last;
  return true;
}

LeaseAges LeaseKeeper::ages_of(const mvcc::Caller& caller, std::span<const LeaseId> ids) {
  CONCLAVE_ASSERT(context_.core.is_leader());
  const mvcc::Machine& machine = *context_.machine;
  const raft::Status raft = context_.core.status();
  const bool is_behind = machine.applied() < raft.committed;
  if (is_behind && !scan_unapplied({raft.term, raft.last})) return {};
  // A stamp that can still be applied is no later than this leader's clock, unless an earlier leader left it in the log.
  const ClusterTime latest = std::max({time(), known(), is_behind ? newest_stamp_ : ClusterTime()});
  const milliseconds ahead = mutants::age_by_applied_stamp ? milliseconds() : latest - machine.stamp();
  LeaseAges ages;
  for (const LeaseId id : ids) {
    const auto lease = machine.lease(id, false);
    if (!lease || (lease->remaining.count() == 0 && !is_behind) || !machine.permits(caller, id, mvcc::Permission::write)) {
      if (!is_behind) ages.rows.push_back({id});  // an entry that is not applied yet may grant it
      continue;
    }
    // An age of a whole TTL promises nothing. Apart from an end, later entries can only extend the lease.
    const milliseconds age = is_behind && ending_.contains(id) ? lease->granted : lease->granted - lease->remaining + ahead;
    ages.rows.push_back({id, lease->granted, std::clamp(age, milliseconds(), lease->granted)});
  }
  return ages;
}

}  // namespace conclave::engine
