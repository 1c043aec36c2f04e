#include "conclave/restore/part.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "conclave/base/prefix.hpp"

namespace conclave::restore {
namespace {

/// The keys under a prefix of the running cluster in order, one page in memory at a time. The pages need not be of one revision,
/// because each change is guarded by the revision of its own key.
class LiveKeys {
 public:
  LiveKeys(Client& client, const std::string& prefix) : client_(client), end_(end_of_prefix(prefix)), rest_(Keys::prefix(prefix)) {}

  /// Null at the end. Valid until pop().
  Result<const KeyValue*> front() {
    while (at_ == page_.size() && rest_) {
      auto page = client_.range({.keys = *rest_});
      if (!page) return fail(page.error());
      if (page->more && page->next_key.empty()) return fail(Errc::internal, "a paged range response has no next key");
      rest_.reset();
      if (page->more) rest_ = end_.empty() ? Keys::from(page->next_key) : Keys::range(page->next_key, end_);
      page_ = std::move(page->kvs);
      at_ = 0;
    }
    return at_ < page_.size() ? &page_[at_] : nullptr;
  }
  void pop() { ++at_; }

 private:
  Client& client_;
  std::string end_;
  std::optional<Keys> rest_;
  std::vector<KeyValue> page_;
  std::size_t at_ = 0;
};

/// Merges the rows of a backup, whose keys ascend and come before its leases, with the live keys.
class PartPlanner {
 public:
  PartPlanner(const PartOptions& options, Client& client)
      : options_(options), client_(client), prefix_(options.home + options.prefix), live_(client, options.prefix) {}

  Result<void> add(codec::Table table, ByteView key, ByteView value) {
    const bool is_key = table == codec::Table::keys && key.starts_with(prefix_) && key.size() > options_.home.size();
    if (!is_key && (table != codec::Table::leases || needed_leases_.empty())) return {};
    const auto row = codec::decode_row(table, key, value);
    if (!row) return fail(row.error());
    return is_key ? add_key(*std::get<mvcc::KeyRow>(*row).kv) : add_lease(std::get<mvcc::LeaseRow>(*row));
  }

  Result<PartPlan> finish() {
    if (const auto passed = pass_keys_before(std::nullopt); !passed) return fail(passed.error());
    std::erase_if(plan_.changes, [&](const rollback::Change& change) {
      const bool is_left_out = !change.lease.is_zero() && !alive_leases_.contains(change.lease);
      if (is_left_out) plan_.leased.push_back(change.key);
      return is_left_out;
    });
    std::ranges::stable_partition(plan_.changes, [](const rollback::Change& change) { return !change.expected.is_zero(); });
    return std::move(plan_);
  }

 private:
  /// Plans to delete the live keys that sort before `key`, or all that are left. Gives the next live key.
  Result<const KeyValue*> pass_keys_before(std::optional<ByteView> key) {
    for (;; live_.pop()) {
      const auto now = live_.front();
      if (!now || *now == nullptr || (key && (*now)->key >= *key)) return now;
      if ((*now)->lease.is_zero()) plan_.changes.push_back({(*now)->key, std::nullopt, {}, (*now)->mod_revision});
    }
  }

  Result<void> add_key(const mvcc::KeyValue& saved) {
    ++plan_.keys_in_backup;
    const ByteView key = ByteView(saved.key()).substr(options_.home.size());
    const auto next = pass_keys_before(key);
    if (!next) return fail(next.error());
    const KeyValue* const now = *next != nullptr && (*next)->key == key ? *next : nullptr;
    if (now == nullptr || now->value != saved.value() || now->lease != saved.lease()) {
      plan_.changes.push_back({std::string(key), options_.with_values ? std::string(saved.value()) : std::string(), saved.lease(),
                               now == nullptr ? Revision() : now->mod_revision});
      if (options_.with_leases && !saved.lease().is_zero()) needed_leases_.insert(saved.lease());
    }
    if (now != nullptr) live_.pop();
    return {};
  }

  /// Clients may choose lease ids, so the id alone does not prove that it is the same lease.
  Result<void> add_lease(const mvcc::LeaseRow& saved) {
    if (!needed_leases_.contains(saved.id)) return {};
    const auto now = client_.lease_time_to_live(saved.id);
    if (!now) return now.error().code == Errc::lease_not_found ? Result<void>() : fail(now.error());
    if (now->granted == saved.ttl && now->owner == saved.owner) alive_leases_.insert(saved.id);
    return {};
  }

  const PartOptions& options_;
  Client& client_;
  std::string prefix_;  // as the backup has it
  LiveKeys live_;
  std::set<LeaseId> needed_leases_, alive_leases_;
  PartPlan plan_;
};

}  // namespace

Result<PartPlan> plan_part(const RestoredState& state, const PartOptions& options, Client& client) {
  PartPlanner planner(options, client);
  // A source puts its own name before the errors that pass through it, which would blame the backup for the cluster's.
  Result<void> added;
  const auto read =
      state.rows([&](codec::Table table, ByteView key, ByteView value) { return added = planner.add(table, key, value); });
  if (!added) return fail(added.error());
  if (!read) return fail(read.error());
  return planner.finish();
}

}  // namespace conclave::restore
