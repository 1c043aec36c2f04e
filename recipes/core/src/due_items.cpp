#include "due_items.hpp"

#include <algorithm>
#include <set>

#include "conclave/base/assert.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/recipes_core/cached_view.hpp"
#include "conclave/recipes_core/place.hpp"

// Members count the keys of a range without visiting them. A range of ids has due items if it has more records than claims and
// delays, so the search splits such ranges until they are worth listing, and drops all others.
namespace conclave::recipes::core {
namespace {

constexpr int parts_per_split = 16;
constexpr std::size_t ops_per_count = 4;
static_assert(ops_per_count * (parts_per_split + 3) <= limits::txn_ops_min, "a split may have three further parts");
/// Listing so many items costs about as much as another split.
constexpr std::uint64_t listed_per_due_max = 32;
constexpr std::uint64_t listing_rows_max = 1000;
constexpr std::uint64_t listing_bytes_max = std::uint64_t{1} << 20U;
/// A search that has found something stops at either limit, and leaves the rest to the next take.
constexpr std::size_t search_steps_max = 256;
constexpr std::size_t search_bytes_max = std::size_t{4} << 20U;

/// The keys of a range of ids.
struct IdRange {
  Keys records;
  Keys claims;
  Keys delays;
};

struct CountedRange {
  IdRange ids;
  std::string first_id;
  std::string last_id;
  std::uint64_t held = 0;
  std::uint64_t due = 0;
};

/// From the id `from` to the last id that begins with `through`.
IdRange id_range(const QueueKeys& keys, const std::string& from, const std::string& through) {
  const auto under = [&](const std::string& directory) { return rest_of_prefix(directory + from, directory + through); };
  return {under(keys.held_items()), under(keys.claims()), under(keys.delays())};
}

/// Splits at the first byte in which the ids differ.
std::vector<IdRange> split_range(const QueueKeys& keys, const CountedRange& range) {
  CONCLAVE_ASSERT(range.first_id < range.last_id);
  const std::string common(range.first_id.begin(), std::ranges::mismatch(range.first_id, range.last_id).in1);
  const bool common_is_id = common == range.first_id;
  const int lowest = common_is_id ? 0 : static_cast<unsigned char>(range.first_id[common.size()]);
  const int highest = static_cast<unsigned char>(range.last_id[common.size()]);
  std::vector<IdRange> parts;
  if (common_is_id)
    parts.push_back({Keys::one(keys.held_item(common)), Keys::prefix(keys.claims(common)), Keys::one(keys.delay(common))});
  for (int from = lowest; from <= highest;) {
    int through = std::min(highest, from + (highest - lowest) / parts_per_split);
    // The claim "a/PLACE" sorts between those of "a-1" and "a1", and must not be counted with either.
    if (from <= '/') through = std::min(through, std::max(from, '/' - 1));
    parts.push_back(id_range(keys, common + static_cast<char>(from), common + static_cast<char>(through)));
    from = through + 1;
  }
  return parts;
}

Task<Result<std::vector<RangeResult>>> read_ranges(Store& store, Txn ranges, Call call) {
  const std::size_t count = ranges.success.size();
  Read read;
  read.query = std::move(ranges);
  auto seen = co_await execute<TxnResult>(store, std::move(read), std::move(call));
  if (!seen) co_return fail(seen.error());
  std::vector<RangeResult> results;
  for (std::size_t at = 0; at < count; ++at) {
    auto range = result_at<RangeResult>(seen->results, at);
    if (!range) co_return fail(range.error());
    results.push_back(std::move(*range));
  }
  co_return results;
}

Txn count_query(const std::vector<IdRange>& parts) {
  Txn txn;
  for (const IdRange& ids : parts) {
    for (const SortOrder order : {SortOrder::ascending, SortOrder::descending})
      txn.then(RangeOp{.keys = ids.records, .limit = 1, .keys_only = true, .sort_order = order});
    txn.then(RangeOp{.keys = ids.claims, .count_only = true}).then(RangeOp{.keys = ids.delays, .count_only = true});
  }
  return txn;
}

Txn listing_query(const IdRange& ids) {
  Txn txn;
  txn.then(RangeOp{.keys = ids.records, .limit_bytes = listing_bytes_max});
  for (const Keys& keys : {ids.claims, ids.delays})
    txn.then(RangeOp{.keys = keys, .limit_bytes = listing_bytes_max, .keys_only = true});
  return txn;
}

struct DueSearch {
  QueueKeys keys;
  std::vector<CountedRange> pending{};  ///< a stack, so that the search reaches items before it reaches its limits
  std::vector<KeyValue> found{};
  std::size_t bytes_listed = 0;

  void add_counts(const std::vector<IdRange>& parts, const std::vector<RangeResult>& counts) {
    const auto id_in = [&](const RangeResult& end) { return end.kvs.at(0).key.substr(keys.held_items().size()); };
    for (std::size_t part = parts.size(); part-- > 0;) {
      const std::size_t at = part * ops_per_count;
      const std::uint64_t held = counts[at].count;
      const std::uint64_t kept = counts[at + 2].count + counts[at + 3].count;
      if (held > kept) pending.push_back({parts[part], id_in(counts[at]), id_in(counts[at + 1]), held, held - kept});
    }
  }

  void add_listing(std::vector<RangeResult> listing) {
    std::set<std::string> kept;
    for (const std::size_t at : {1U, 2U})
      for (const KeyValue& kv : listing[at].kvs) kept.insert(id_of_held_key(keys, kv.key));
    for (KeyValue& record : listing[0].kvs) {
      bytes_listed += record.key.size() + record.value.size();
      if (!kept.contains(id_of_held_key(keys, record.key))) found.push_back(std::move(record));
    }
  }
};

}  // namespace

std::string id_of_held_key(const QueueKeys& keys, std::string_view key) {
  const std::size_t slash = key.find('/', keys.held().size());
  if (slash == std::string_view::npos) return {};
  key.remove_prefix(slash + 1);
  return std::string(key.substr(0, key.find('/')));
}

Task<Result<DueItems>> find_due_items(Store& store, QueueKeys keys, Call call) {
  DueSearch search{keys};
  std::vector<IdRange> parts(1, id_range(keys, "", ""));
  for (std::size_t steps = 0; !parts.empty() || !search.pending.empty(); ++steps) {
    if (!parts.empty()) {
      const auto counts = co_await read_ranges(store, count_query(parts), call);
      if (!counts) co_return fail(counts.error());
      search.add_counts(std::exchange(parts, {}), *counts);
    }
    const bool is_at_limit = steps >= search_steps_max || search.bytes_listed >= search_bytes_max;
    if (search.pending.empty() || (is_at_limit && !search.found.empty())) break;
    const CountedRange range = std::move(search.pending.back());
    search.pending.pop_back();
    if (range.held <= std::min(listing_rows_max, listed_per_due_max * range.due)) {
      auto listing = co_await read_ranges(store, listing_query(range.ids), call);
      if (!listing) co_return fail(listing.error());
      if (range.held == 1 || std::ranges::none_of(*listing, &RangeResult::more)) {
        search.add_listing(std::move(*listing));
        continue;
      }
    }
    parts = split_range(keys, range);
  }
  DueItems due{std::move(search.found), !search.pending.empty()};
  co_return due;
}

}  // namespace conclave::recipes::core
