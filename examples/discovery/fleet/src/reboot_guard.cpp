#include "conclave/discovery_fleet/reboot_guard.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/recipes_core/wakener.hpp"
#include "listing.hpp"
#include "mutants.hpp"

namespace conclave::discovery {
namespace {

namespace core = recipes::core;

/// Half of what a transaction may have by default.
constexpr std::size_t claim_compares_max = 64;
constexpr std::uint64_t claim_backoff_millis_min = 20;
constexpr std::uint64_t claim_backoff_millis_max = 2000;
constexpr Duration reconcile_timeout = seconds(10);
constexpr Duration reconcile_retry = seconds(1);
/// Repairs entries that an operator removed while the agent was cut off, or that a delayed write replaced.
constexpr Duration reconcile_interval = seconds(600);
/// Every waiting machine polls check(). Reusing an answer for a time that grows with the records behind it keeps the load on the
/// cluster proportional to the number of machines. An outdated consent is harmless, because claim() checks again.
constexpr std::size_t records_always_read_max = 100;
constexpr Duration refusal_reuse_per_record = milliseconds(60);
constexpr Duration consent_reuse_per_record = milliseconds(600);

struct StoredCensus {
  Revision revision;
  Census census{};
  std::map<InstanceName, Revision> modified{};  ///< of each record
};

Task<Result<StoredCensus>> read_census(Store& store, RosterEntries services, Revision at, Call call) {
  const auto claims = co_await list_prefix(store, std::string(claims_prefix), at, call);
  if (!claims) co_return fail(claims.error());
  StoredCensus stored{claims->revision};
  for (const KeyValue& row : claims->rows) {
    stored.census.claims.insert(row.key);
    if (std::string service = service_in_claim(row.value); !service.empty())
      stored.census.claimed_service[row.key] = std::move(service);
  }
  for (const auto& own : services) {
    const InstanceName directory{own.first, ""};
    const auto records = co_await list_prefix(store, key_of(directory), stored.revision, call);
    if (!records) co_return fail(records.error());
    const auto roster = co_await list_prefix(store, key_of(directory, roster_prefix), stored.revision, call);
    if (!roster) co_return fail(roster.error());
    ServiceCensus& service = stored.census.services[own.first];
    for (const KeyValue& row : roster->rows) service.roster.emplace(row.key, roster_entry_from(row.value));
    for (const KeyValue& row : records->rows) {
      stored.modified[{own.first, row.key}] = row.mod_revision;
      if (auto record = core::service_from_json(row.value)) service.records.emplace(row.key, std::move(*record));
    }
  }
  co_return stored;
}

Compare claims_unchanged_since(Keys claims, Revision revision) {
  return {std::move(claims), Compare::Target::mod, Compare::Relation::less, revision.next().value(), {}};
}

std::vector<Compare> conditions_of(const Assessment& assessment, const StoredCensus& stored) {
  std::vector<Compare> conditions;
  conditions.reserve(assessment.relied_records.size() + assessment.relied_machines.size());
  for (const InstanceName& name : assessment.relied_records) {
    const auto found = stored.modified.find(name);
    conditions.push_back(found == stored.modified.end() ? Compare::missing(key_of(name))
                                                        : Compare::mod_revision_is(key_of(name), found->second));
  }
  for (const std::string& machine : assessment.relied_machines)
    conditions.push_back(claims_unchanged_since(Keys::one(claim_key(machine)), stored.revision));
  return conditions;
}

}  // namespace

struct RebootGuard::Finding {
  Refusal refusal;
  Revision revision;
  std::vector<Compare> conditions;  ///< under which a consent still holds
};

void RebootGuard::update(const Ptr& self, LocalMachine local) {
  const LocalMachine before = std::exchange(self->local_, std::move(local));
  const LocalMachine& now = self->local_;
  if (before.instances != now.instances) self->reuse_until_ = Instant::min();
  if (!std::exchange(self->has_started_, true))
    maintain(self);
  else if (before.wants_claim != now.wants_claim || before.has_invalid_files != now.has_invalid_files ||
           before.missing != now.missing || roster_of(before.instances) != roster_of(now.instances))
    self->wake();
}

Task<Result<RebootGuard::Finding>> RebootGuard::assess(Ptr self, std::string service, Revision at, Call call) {
  const std::vector<LocalInstance> all = self->local_.instances;
  std::vector<LocalInstance> instances = all;
  std::erase_if(instances, [&service](const LocalInstance& instance) { return !drain_covers(service, instance.name.service); });
  auto stored = co_await read_census(self->store_, roster_of(instances), at, call);
  if (!stored) co_return fail(stored.error());
  self->time_absences(stored->census, service);
  const Assessment assessment = assess_reboot(self->machine_, instances, stored->census);
  const std::size_t records = stored->modified.size();
  const Duration reuse = static_cast<int>(records) * (assessment.refusal ? refusal_reuse_per_record : consent_reuse_per_record);
  const bool is_reusable = records > records_always_read_max && all == self->local_.instances;
  self->last_answer_ = assessment.refusal;
  self->last_answer_service_ = service;
  self->reuse_until_ = is_reusable ? self->store_.now() + reuse : Instant::min();
  co_return Finding{assessment.refusal, stored->revision, conditions_of(assessment, *stored)};
}

Task<Result<Refusal>> RebootGuard::check(Ptr self, Call call) { return check_service(std::move(self), {}, std::move(call)); }

Task<Result<Refusal>> RebootGuard::claim(Ptr self, Call call) { return claim_service(std::move(self), {}, std::move(call)); }

Task<Result<Refusal>> RebootGuard::check_service(Ptr self, std::string service, Call call) {
  CONCLAVE_ASSERT(self->has_started_);
  if (self->local_.instances.empty()) co_return Refusal();
  if (!self->local_.wants_claim && service == self->last_answer_service_ && self->store_.now() < self->reuse_until_)
    co_return self->last_answer_;
  const auto finding = co_await assess(self, service, {}, call);
  if (!finding) co_return fail(finding.error());
  co_return finding->refusal;
}

Task<Result<Refusal>> RebootGuard::claim_service(Ptr self, std::string service, Call call) {
  CONCLAVE_ASSERT(self->has_started_);
  self->claimed_service_ = service;
  Store& store = self->store_;
  // The roster must have the instances before their records go.
  const auto enrolled = co_await update_roster(store, self->roster_update(), call);
  if (!enrolled) co_return fail(enrolled.error());
  for (std::uint64_t backoff = claim_backoff_millis_min;; backoff = std::min(2 * backoff, claim_backoff_millis_max)) {
    auto finding = co_await assess(self, service, {}, call);
    if (!finding) co_return fail(finding.error());
    if (finding->refusal) co_return finding->refusal;
    if (!self->local_.wants_claim) co_return fail(Errc::cancelled, "the drain was undone meanwhile");
    if (self->claimed_service_ != service) co_return fail(Errc::cancelled, "another drain began meanwhile");
    const bool fits = finding->conditions.size() <= claim_compares_max;
    Txn txn;
    txn.compares = std::move(finding->conditions);
    if (!fits) txn.compares.assign(1, claims_unchanged_since(Keys::prefix(std::string(claims_prefix)), finding->revision));
    // If this write is delayed, it must not replace the claim of a later drain of the whole machine.
    if (!service.empty()) txn.when(claims_unchanged_since(Keys::one(claim_key(self->machine_)), finding->revision));
    if (mutants::claim_without_compare) txn.compares.clear();
    // Also if the key exists: the new revision defeats a delayed removal of an earlier claim.
    txn.then(PutOp{claim_key(self->machine_), claim_value(service)});
    const auto written = co_await core::execute(store, Write{std::move(txn)}, call);
    if (!written) co_return fail(written.error());
    if (core::txn_succeeded(*written) == true) {
      if (fits) co_return Refusal();
      // The records were too many to compare, so the answer comes from the store as it was at the transaction's revision.
      const auto confirmed = co_await assess(self, service, written->header.revision, call);
      if (!confirmed) co_return fail(confirmed.error());
      co_return confirmed->refusal;
    }
    const auto paused = co_await core::pause(store, milliseconds(store.random() % backoff), call);
    if (!paused) co_return fail(paused.error().code, "the services kept changing during the check");
  }
}

RosterUpdate RebootGuard::roster_update() const {
  return {machine_, roster_of(local_.instances), local_.has_invalid_files, local_.missing};
}

void RebootGuard::time_absences(Census& census, const std::string& service) {
  const std::set<InstanceName> absent = absent_from_shares(census);
  std::erase_if(absent_since_,
                [&](const auto& known) { return drain_covers(service, known.first.service) && !absent.contains(known.first); });
  const Instant now = store_.now();
  for (const InstanceName& name : absent)
    if (now - absent_since_.try_emplace(name, now).first->second >= absence_counted_for) census.long_absent.insert(name);
}

void RebootGuard::wake() {
  is_dirty_ = true;
  changed_.tell();
}

Task<Result<Revision>> RebootGuard::reconcile(Ptr self) {
  Store& store = self->store_;
  const Call call{store.now() + reconcile_timeout};
  const std::string key = claim_key(self->machine_);
  const auto stored = co_await core::execute<RangeResult>(store, Read{RangeOp{Keys::one(key)}}, call);
  if (!stored) co_return fail(stored.error());
  // `wants_claim` is tested after the read, so a claim that is wanted later has a later revision than the one compared here.
  if (!stored->kvs.empty() && !self->local_.wants_claim) {
    Txn txn;
    txn.when(Compare::mod_revision_is(key, stored->kvs.front().mod_revision)).then(DeleteOp{Keys::one(key)});
    const auto released = co_await core::execute(store, Write{std::move(txn)}, call);
    if (!released) co_return fail(released.error());
  }
  const auto updated = co_await update_roster(store, self->roster_update(), call);
  if (!updated) co_return fail(updated.error());
  // Weeks may pass between two checks, and an instance that was back meanwhile has not been absent all that time.
  const auto absences = self->absent_since_;
  for (const auto& absence : absences) {
    const auto record = co_await core::execute<RangeResult>(store, Read{RangeOp{Keys::one(key_of(absence.first))}}, call);
    if (!record) break;
    if (!record->kvs.empty()) self->absent_since_.erase(absence.first);
  }
  co_return stored->header.revision;
}

core::Detached RebootGuard::maintain(Ptr self) {
  Store& store = self->store_;
  bool was_refused = false;
  while (!store.is_closed()) {
    self->is_dirty_ = false;
    const auto revision = co_await reconcile(self);
    if (store.is_closed()) break;
    // The client reports outages itself.
    const bool is_refused = !revision && !core::may_pass(revision.error().code) && revision.error().code != core::deadline_passed;
    if (!std::exchange(was_refused, is_refused) && is_refused)
      store.warn("cannot update the roster of this machine's instances; retrying: " + revision.error().message());
    if (self->is_dirty_) continue;
    if (revision) {
      // A claim whose outcome was unknown may still arrive. The watch also ends when the cluster is restored.
      core::Wakener wakener(store, store.now() + reconcile_interval);
      const auto on_change = self->changed_.add(wakener.wake());
      const WatchOptions options{.keys = Keys::one(claim_key(self->machine_)), .from = revision->next(), .no_delete = true};
      const core::WatchHold watch(store, store.watch(options, [wake = wakener.wake()](const WatchNotice& notice) {
        if (!std::holds_alternative<WatchProgress>(notice)) wake();
      }));
      co_await wakener.woken();
    }
    if (self->is_dirty_ || store.is_closed()) continue;
    // Neither a failing request nor a watch that keeps ending may cause a busy loop.
    core::Wakener wakener(store, store.now() + reconcile_retry);
    const auto on_change = self->changed_.add(wakener.wake());
    co_await wakener.woken();
  }
}

}  // namespace conclave::discovery
