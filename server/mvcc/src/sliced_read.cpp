#include "conclave/mvcc/sliced_read.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "compare.hpp"
#include "key_scan.hpp"
#include "machine_state.hpp"
#include "response_size.hpp"
#include "sliced_range.hpp"
#include "validate.hpp"

namespace conclave::mvcc {

struct SlicedRead::Parts {
  /// A transaction that has begun. Its compares come first, then the operations of one branch.
  struct Frame {
    const TxnOp* txn = nullptr;
    std::size_t compared = 0;
    TxnResult result{true, {}};

    [[nodiscard]] bool is_decided() const { return !result.succeeded || compared == txn->compares.size(); }
    [[nodiscard]] std::span<const Op> branch() const { return result.succeeded ? txn->success : txn->failure; }
  };

  Parts(const Op& op_in, const MachineState& state, const SliceLimits& slices, RemainingCounts& counts_in)
      : op(op_in), revision(state.meta.revision), slice_keys(slices.slice_keys), limits(state.config.limits), counts(counts_in) {
    limits.response_bytes_max = slices.whole_bytes_max.value_or(limits.response_bytes_max);
    budget.may_cut = !slices.whole_bytes_max && std::holds_alternative<RangeOp>(op.body);
  }

  void begin(const Op& next) {
    if (!budget.take(result_overhead_bytes)) {
      result = budget.too_many_bytes();
    } else if (const auto* read = std::get_if<RangeOp>(&next.body)) {
      range.emplace(*read, read->at.is_zero() ? revision : read->at, slice_keys, budget, counts);
    } else {
      frames.push_back({&std::get<TxnOp>(next.body)});
    }
  }

  void end(OpResult done) {
    if (frames.empty()) {
      result = std::move(done);
    } else {
      frames.back().result.results.push_back(std::move(done));
    }
  }

  /// Goes on until there is a range or compare to work on, or the result.
  void advance() {
    while (!result && !range && !compared_keys) {
      Frame& frame = frames.back();
      if (!frame.is_decided()) {
        const Compare& compare = frame.txn->compares[frame.compared];
        const auto want = compare.target == CompareTarget::value ? OverlayQuery::Want::values : OverlayQuery::Want::keys;
        compared_keys.emplace(KeyRange::of(compare.keys), revision, want);
        compare_saw_key = false;
      } else if (frame.result.results.size() < frame.branch().size()) {
        begin(frame.branch()[frame.result.results.size()]);
      } else {
        TxnResult done = std::move(frame.result);
        frames.pop_back();
        end(OpResult{std::move(done)});
      }
    }
  }

  void compare_slice() {
    Frame& frame = frames.back();
    const Compare& compare = frame.txn->compares[frame.compared];
    const std::vector<KeyValuePtr>& slice = compared_keys->slice();
    compare_saw_key = compare_saw_key || !slice.empty();
    bool holds = std::ranges::all_of(slice, [&](const KeyValuePtr& kv) { return holds_for(compare, kv.get()); });
    if (holds && !compared_keys->done()) return;
    if (!compare_saw_key) holds = holds_for(compare, nullptr);
    frame.result.succeeded = holds;
    ++frame.compared;
    compared_keys.reset();
  }

  /// After a slice of the range or compare is complete.
  void settle() {
    if (compared_keys) {
      compare_slice();
    } else if (range->result()) {
      Result<RangeResult> done = std::move(*range->result());
      range.reset();
      if (!done) result = fail(std::move(done.error()));
      if (done) end(OpResult{std::move(*done)});
    }
    advance();
  }

  Op op;
  Revision revision;
  std::size_t slice_keys;
  Limits limits;
  ReadBudget budget{limits};
  RemainingCounts& counts;
  std::vector<Frame> frames;
  std::optional<SlicedRange> range;
  std::optional<KeyScan> compared_keys;
  bool compare_saw_key = false;
  std::optional<Result<OpResult>> result;
};

SlicedRead::SlicedRead(const Op& op, const Machine& machine, const SliceLimits& limits, RemainingCounts& counts)
    : parts_(std::make_unique<Parts>(op, machine.parts_->state, limits, counts)) {
  const auto* range = std::get_if<RangeOp>(&op.body);
  const Result<void> valid =
      range != nullptr ? validate(*range, parts_->limits) : validate_reads(std::get<TxnOp>(op.body), parts_->limits);
  if (!valid) parts_->result = fail(valid.error());
  if (valid) parts_->begin(parts_->op);
  parts_->advance();
}

SlicedRead::~SlicedRead() = default;
SlicedRead::SlicedRead(SlicedRead&&) noexcept = default;
SlicedRead& SlicedRead::operator=(SlicedRead&&) noexcept = default;

std::optional<OverlayQuery> SlicedRead::step(const Machine& machine) {
  Parts& parts = *parts_;
  const MachineState& state = machine.parts_->state;
  if (auto readable = check_readable(state, parts.range ? parts.range->at() : parts.revision); !readable) {
    parts.result = fail(std::move(readable.error()));
    return std::nullopt;
  }
  std::optional<OverlayQuery> query =
      parts.range ? parts.range->step(state)
                  : parts.compared_keys->next(state, parts.slice_keys, std::numeric_limits<std::size_t>::max());
  if (!query) parts.settle();
  return query;
}

void SlicedRead::take(HistoryOverlay overlay) {
  Parts& parts = *parts_;
  if (parts.range) {
    parts.range->take(std::move(overlay));
  } else {
    parts.compared_keys->correct(std::move(overlay));
  }
  parts.settle();
}

std::optional<Result<OpResult>>& SlicedRead::result() { return parts_->result; }
Revision SlicedRead::revision() const { return parts_->revision; }

}  // namespace conclave::mvcc
