#include "quota_book.hpp"

#include <algorithm>

#include "key_select.hpp"
#include "text.hpp"

namespace conclave::mvcc {
namespace {

constexpr std::uint64_t reserve_keys_min = 256;
constexpr std::uint64_t reserve_leases_min = 16;

Unexpected over(const QuotaRow& limit, std::string_view what, std::uint64_t number, std::uint64_t allowed) {
  return fail(Errc::no_space, "the quota of " + in_quotes(limit.prefix) + ": " + std::to_string(number) + " " + std::string(what) +
                                  "; the limit is " + std::to_string(allowed));
}

std::uint64_t with(std::uint64_t used, std::int64_t more) { return used + static_cast<std::uint64_t>(more); }

std::int64_t size_of_kv(const KeyValuePtr& kv) { return kv ? static_cast<std::int64_t>(kv->size()) : 0; }

}  // namespace

std::uint64_t with_reserve(std::uint64_t limit, std::uint64_t reserve_min, Reserve part) {
  if (part == Reserve::none) return limit;
  const std::uint64_t reserve = std::max(limit / 16, reserve_min) / (part == Reserve::half ? 2 : 1);
  return limit + std::min(reserve, UINT64_MAX - limit);
}

template <class Visit>
void QuotaBook::each_over(ByteView key, Visit visit) const {
  for (const std::size_t length : lengths_) {
    if (length > key.size()) continue;
    const auto entry = entries_.find(key.substr(0, length));
    if (entry != entries_.end()) visit(entry->second);
  }
}

void QuotaBook::set(const QuotaRow& limit, const KeyIndex& keys) {
  const auto [place, added] = entries_.try_emplace(limit.prefix);
  Entry& entry = place->second;
  entry.limit = limit;
  if (!added) return;
  entry.used.prefix = limit.prefix;
  if (std::find(lengths_.begin(), lengths_.end(), limit.prefix.size()) == lengths_.end()) lengths_.push_back(limit.prefix.size());
  const KeySelector under{KeySelector::Kind::prefix, limit.prefix, {}};
  for (auto at = keys.lower_bound(limit.prefix); !keys.at_end(at) && !past_selection(under, keys.at(at)->key());
       at = keys.next(at)) {
    entry.used.bytes += keys.at(at)->size();
    ++entry.used.keys;
  }
}

void QuotaBook::remove(ByteView prefix) {
  const auto entry = entries_.find(prefix);
  if (entry == entries_.end()) return;
  entries_.erase(entry);
  lengths_.clear();
  for (const auto& [each, rest] : entries_) {
    if (std::find(lengths_.begin(), lengths_.end(), each.size()) == lengths_.end()) lengths_.push_back(each.size());
  }
}

std::vector<QuotaBook::Change> QuotaBook::sum(std::span<const Event> events) const {
  std::vector<Change> changes;
  for (const Event& event : events) {
    const bool is_put = event.kind == EventKind::put;
    const std::int64_t bytes = (is_put ? size_of_kv(event.kv) : 0) - size_of_kv(event.prev);
    const std::int64_t keys = (is_put ? 1 : 0) - (event.prev ? 1 : 0);
    each_over(event.kv->key(), [&](const Entry& entry) {
      auto change = std::find_if(changes.begin(), changes.end(), [&](const Change& each) { return each.entry == &entry; });
      if (change == changes.end()) change = changes.insert(change, Change{&entry, 0, 0});
      change->bytes += bytes;
      change->keys += keys;
    });
  }
  return changes;
}

Result<void> QuotaBook::admits(std::span<const Event> events, Reserve reserve) const {
  for (const Change& change : sum(events)) {
    const QuotaRow& limit = change.entry->limit;
    const QuotaRow& used = change.entry->used;
    if (change.bytes > 0 && limit.bytes != 0 &&
        with(used.bytes, change.bytes) > with_reserve(limit.bytes, reserve_bytes_min, reserve))
      return over(limit, "bytes", with(used.bytes, change.bytes), limit.bytes);
    if (change.keys > 0 && limit.keys != 0 && with(used.keys, change.keys) > with_reserve(limit.keys, reserve_keys_min, reserve))
      return over(limit, "keys", with(used.keys, change.keys), limit.keys);
  }
  return {};
}

void QuotaBook::on_events(std::span<const Event> events) {
  for (const Change& change : sum(events)) {
    QuotaRow& used = entries_.find(change.entry->limit.prefix)->second.used;
    used.bytes = with(used.bytes, change.bytes);
    used.keys = with(used.keys, change.keys);
  }
}

Result<void> QuotaBook::admits_lease(ByteView home, Reserve reserve) const {
  // Every grant over etcd's API may use half of the reserve, and would only raise this limit.
  const Reserve part = reserve == Reserve::all ? reserve : Reserve::none;
  Result<void> admitted;
  each_over(home, [&](const Entry& entry) {
    if (entry.limit.leases != 0 && entry.used.leases >= with_reserve(entry.limit.leases, reserve_leases_min, part) &&
        admitted.has_value())
      admitted = over(entry.limit, "leases", entry.used.leases + 1, entry.limit.leases);
  });
  return admitted;
}

void QuotaBook::on_lease(ByteView home, bool granted) {
  each_over(home, [&](const Entry& entry) {
    std::uint64_t& leases = entries_.find(entry.limit.prefix)->second.used.leases;
    granted ? ++leases : --leases;
  });
}

void QuotaBook::forget_leases() {
  for (auto& [prefix, entry] : entries_) entry.used.leases = 0;
}

void QuotaBook::each(const std::function<void(const QuotaRow& limit, const QuotaRow& used)>& visit) const {
  for (const auto& [prefix, entry] : entries_) visit(entry.limit, entry.used);
}

}  // namespace conclave::mvcc
