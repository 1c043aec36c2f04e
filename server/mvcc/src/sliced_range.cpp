#include "sliced_range.hpp"

#include <algorithm>
#include <compare>
#include <limits>
#include <utility>

#include "response_size.hpp"
#include "view_cursor.hpp"

namespace conclave::mvcc {
namespace {

constexpr std::size_t counts_remembered = 64;

std::strong_ordering order_by(SortTarget target, const KeyValue& a, const KeyValue& b) {
  switch (target) {
    case SortTarget::key: break;
    case SortTarget::version: return a.version() <=> b.version();
    case SortTarget::create: return a.create_revision().value() <=> b.create_revision().value();
    case SortTarget::mod: return a.mod_revision().value() <=> b.mod_revision().value();
    case SortTarget::value: return a.value() <=> b.value();
  }
  return a.key() <=> b.key();
}

OverlayQuery::Want needed_by(const RangeOp& op) {
  const bool values = !op.count_only && (!op.keys_only || op.sort_target == SortTarget::value);
  return values ? OverlayQuery::Want::values : OverlayQuery::Want::keys;
}

}  // namespace

void RemainingCounts::note(Revision at, std::string last_key, KeyRange rest, std::uint64_t count) {
  if (entries_.size() == counts_remembered) entries_.pop_front();
  entries_.push_back({at, std::move(last_key), std::move(rest), count});
}

std::optional<RemainingCounts::Known> RemainingCounts::find(Revision at, const KeyRange& keys) const {
  if (keys.is_past(keys.begin)) return std::nullopt;
  const Entry* nearest = nullptr;
  for (const Entry& entry : entries_) {
    const bool precedes = entry.at == at && entry.rest.end == keys.end && entry.last_key < keys.begin;
    if (precedes && (nearest == nullptr || entry.last_key > nearest->last_key)) nearest = &entry;
  }
  if (nearest == nullptr) return std::nullopt;
  return Known{nearest->count, {nearest->rest.begin, std::max(nearest->rest.begin, keys.begin)}};
}

bool SlicedRange::Order::operator()(const KeyValuePtr& a, const KeyValuePtr& b) const {
  const std::strong_ordering order = order_by(op->sort_target, *a, *b);
  if (std::is_eq(order)) return a->key() < b->key();
  return std::is_lt(order) == (op->sort_order == SortOrder::ascending);
}

SlicedRange::SlicedRange(const RangeOp& op, Revision at, std::size_t slice_keys, ReadBudget& budget, RemainingCounts& counts)
    : op_(op),
      at_(at),
      slice_keys_(slice_keys),
      budget_(budget),
      counts_(counts),
      keys_(KeyRange::of(op.keys)),
      scan_(keys_, at, needed_by(op)),
      counting_(op.count_only && !has_filter(op)),
      rows_(op, budget, result_),
      sorted_(Order{&op}) {
  result_.keys_only = op.keys_only;
}

std::optional<OverlayQuery> SlicedRange::step(const MachineState& state) {
  if (counting_) return count(state);
  std::size_t keys_max = slice_keys_;
  std::size_t bytes_max = std::numeric_limits<std::size_t>::max();
  if (by_key(op_) && !has_filter(op_) && op_.limit != 0) {
    // One key beyond the limit tells whether there are more. Slices double, because keys created since may fill them.
    const std::uint64_t missing = std::min<std::uint64_t>(op_.limit - result_.kvs.size(), keys_max);
    keys_max = std::min(keys_max, std::max<std::size_t>(missing + 1, least_slice_keys_));
    least_slice_keys_ = std::min(slice_keys_, std::max<std::size_t>(32, 2 * least_slice_keys_));
  }
  if (by_key(op_) && op_.limit_bytes != 0) bytes_max = op_.limit_bytes;
  std::optional<OverlayQuery> query = scan_.next(state, keys_max, bytes_max);
  if (!query) use_slice();
  return query;
}

std::optional<OverlayQuery> SlicedRange::count(const MachineState& state) {
  const auto known = counts_.find(at_, keys_);
  if (known) count_with_skipped_ = known->count;
  const KeyRange& counted = known ? known->skipped : keys_;
  if (known && counted.is_past(counted.begin)) {
    end_count(0);
    return std::nullopt;
  }
  const Revision in_memory = nearest_in_memory(state, at_);
  result_.count = count_in(view_in_memory(state, in_memory), counted.selector());
  if (in_memory != at_) return OverlayQuery{counted, at_, in_memory, OverlayQuery::Want::growth};
  end_count(result_.count);
  return std::nullopt;
}

void SlicedRange::take(HistoryOverlay overlay) {
  if (counting_) return end_count(result_.count - static_cast<std::uint64_t>(overlay.growth));
  scan_.correct(std::move(overlay));
  use_slice();
}

void SlicedRange::use_slice() {
  for (const KeyValuePtr& kv : scan_.slice()) {
    if (!add(kv)) return;
  }
  if (scan_.done()) end_scan();
}

bool SlicedRange::add(const KeyValuePtr& kv) {
  if (!passes(op_, *kv)) return true;
  ++result_.count;
  if (op_.count_only || result_.more) return true;
  if (!by_key(op_)) return add_sorted(kv);
  const RowTaker::Outcome taken = rows_.take(kv);
  if (taken == RowTaker::Outcome::taken) return true;
  if (taken == RowTaker::Outcome::too_large) {
    outcome_ = budget_.too_many_bytes();
    return false;
  }
  result_.more = true;
  result_.next_key = kv->key();
  counting_ = !has_filter(op_);
  return !counting_;
}

bool SlicedRange::add_sorted(const KeyValuePtr& kv) {
  sorted_.insert(kv);
  if (op_.limit != 0 && sorted_.size() - 1 > op_.limit) sorted_.erase(std::prev(sorted_.end()));
  if (op_.limit != 0 || op_.limit_bytes != 0) return true;
  sorted_bytes_ += row_bytes(*kv, op_.keys_only);
  if (sorted_bytes_ > budget_.limits.response_bytes_max) outcome_ = budget_.too_many_bytes();
  return !outcome_;
}

void SlicedRange::end_scan() {
  for (const KeyValuePtr& kv : sorted_) {
    const RowTaker::Outcome taken = rows_.take(kv);
    if (taken == RowTaker::Outcome::too_large) {
      outcome_ = budget_.too_many_bytes();
      return;
    }
    result_.more = taken == RowTaker::Outcome::full;
    if (result_.more) break;
  }
  outcome_ = std::move(result_);
}

void SlicedRange::end_count(std::uint64_t counted) {
  const std::uint64_t count = count_with_skipped_ ? *count_with_skipped_ - counted : counted;
  result_.count = count;
  if (result_.more)
    counts_.note(at_, std::string(result_.kvs.back()->key()), {result_.next_key, keys_.end}, count - result_.kvs.size());
  outcome_ = std::move(result_);
}

}  // namespace conclave::mvcc
