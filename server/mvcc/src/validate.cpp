#include "validate.hpp"

#include <algorithm>

#include "rules.hpp"
#include "sequence_key.hpp"
#include "text.hpp"

namespace conclave::mvcc {
namespace {

Result<void> check_key(ByteView key, const Limits& limits) {
  if (key.empty())
    return fail(Errc::invalid_argument, "an empty key; a key has 1 to " + std::to_string(limits.key_bytes_max) + " bytes");
  return check_bytes("a key", key.size(), limits.key_bytes_max);
}

Result<void> check_keys(const KeySelector& keys, const Limits& limits) {
  switch (keys.kind) {
    case KeySelector::Kind::single: return check_key(keys.begin, limits);
    case KeySelector::Kind::range:
      if (auto end = check_bytes("the end of a range", keys.end.size(), limits.key_bytes_max); !end.has_value()) return end;
      return check_bytes("the begin of a range", keys.begin.size(), limits.key_bytes_max);
    case KeySelector::Kind::prefix: return check_bytes("a prefix", keys.begin.size(), limits.key_bytes_max);
    case KeySelector::Kind::from: return check_bytes("the begin of a range", keys.begin.size(), limits.key_bytes_max);
  }
  return fail(Errc::unsupported, "a key selector of kind " + std::to_string(static_cast<unsigned>(keys.kind)));
}

Result<void> check_put(const PutOp& op, const Limits& limits) {
  if (auto key = check_key(op.key, limits); !key.has_value()) return key;
  if (op.sequence && op.key.size() + sequence_suffix_bytes > limits.key_bytes_max) {
    return too_large("a key with its sequence number", op.key.size() + sequence_suffix_bytes, "bytes", limits.key_bytes_max);
  }
  if (op.ignore_value && !op.value.empty()) return fail(Errc::invalid_argument, "a value beside ignore_value");
  if (op.ignore_lease && !op.lease.is_zero()) return fail(Errc::invalid_argument, "a lease beside ignore_lease");
  return check_bytes("a value", op.value.size(), limits.value_bytes_max);
}

/// Of a request, whatever the way through it: a sequence key has three digits for the number of its operation. Where the
/// limit on one way is higher, this only bounds the position of such a key.
constexpr std::size_t operations_all_max = 999;

struct WalkRules {
  bool reads_only = false;
  /// Count on each way by itself, and leave out ranges that only count.
  bool each_way_alone = true;
};

/// Walks a request once and counts.
class Walk {
 public:
  Walk(const Limits& limits, WalkRules rules) : limits_(limits), rules_(rules) {}

  [[nodiscard]] Result<void> operation(const Op& op, std::size_t depth) {
    if (counts(op) && ++count_.operations > limits_.txn_operations_max) return too_many(limits_.txn_operations_max);
    const auto* put = std::get_if<PutOp>(&op.body);
    const bool is_bounded = limits_.txn_operations_max <= operations_all_max || (put != nullptr && put->sequence);
    if (++all_operations_ > operations_all_max && is_bounded) return too_many(operations_all_max);
    if (const auto* txn = std::get_if<TxnOp>(&op.body)) return transaction(*txn, depth + 1);
    if (const auto* range = std::get_if<RangeOp>(&op.body)) return check_range(*range);
    if (rules_.reads_only) return fail(Errc::invalid_argument, "an operation that writes in a transaction of reads");
    if (put != nullptr) return check_put(*put, limits_);
    return check_keys(std::get<DeleteOp>(op.body).keys, limits_);
  }

  [[nodiscard]] Result<void> transaction(const TxnOp& txn, std::size_t depth) {
    // The depth is bounded before going down: a hostile request must not exhaust the stack.
    if (depth > limits_.txn_depth_max) {
      return fail(Errc::too_large, "transactions nested deeper than the limit of " + std::to_string(limits_.txn_depth_max));
    }
    count_.compares += txn.compares.size();
    if (count_.compares > limits_.txn_operations_max) {
      return fail(Errc::too_large,
                  std::to_string(count_.compares) + " compares; the limit is " + std::to_string(limits_.txn_operations_max));
    }
    for (const Compare& compare : txn.compares) {
      if (auto keys = check_keys(compare.keys, limits_); !keys.has_value()) return keys;
    }
    const Count before = count_;
    Count most = before;
    for (const auto branch : {txn.success, txn.failure}) {
      if (rules_.each_way_alone) count_ = before;
      for (const Op& op : branch) {
        if (auto done = operation(op, depth); !done.has_value()) return done;
      }
      most = {std::max(most.operations, count_.operations), std::max(most.compares, count_.compares)};
    }
    count_ = most;
    return {};
  }

 private:
  struct Count {
    std::size_t operations = 0;
    std::size_t compares = 0;
  };

  [[nodiscard]] static Unexpected too_many(std::size_t limit) {
    return fail(Errc::too_large, "more operations than the limit of " + std::to_string(limit));
  }

  [[nodiscard]] bool counts(const Op& op) const {
    const auto* range = std::get_if<RangeOp>(&op.body);
    return !rules_.each_way_alone || range == nullptr || !range->count_only;
  }

  [[nodiscard]] Result<void> check_range(const RangeOp& op) const {
    // What lies in the window of old revisions differs between members, so a replicated command must not depend on it.
    if (!rules_.reads_only && !op.at.is_zero()) {
      return fail(Errc::invalid_argument, "a range at revision " + to_string(op.at) + " in a request that goes through the log");
    }
    return check_keys(op.keys, limits_);
  }

  const Limits& limits_;
  WalkRules rules_;
  Count count_;  ///< on the way with the most
  std::size_t all_operations_ = 0;
};

}  // namespace

Result<void> validate(const Op& op, const Limits& limits, MachineVersion in_force) {
  const auto* txn = std::get_if<TxnOp>(&op.body);
  const WalkRules rules{.reads_only = false, .each_way_alone = in_force >= rules::each_way_alone};
  if (txn != nullptr && rules.each_way_alone) return Walk(limits, rules).transaction(*txn, 1);
  return Walk(limits, rules).operation(op, 0);
}

Result<void> validate_reads(const TxnOp& txn, const Limits& limits) {
  return Walk(limits, {.reads_only = true}).transaction(txn, 1);
}

Result<void> validate(const RangeOp& op, const Limits& limits) { return check_keys(op.keys, limits); }

Result<void> validate(std::span<const Guard> guards, const Limits& limits) {
  if (guards.size() > limits.guards_max) {
    return fail(Errc::too_large, std::to_string(guards.size()) + " guards; the limit is " + std::to_string(limits.guards_max));
  }
  return {};
}

Result<void> validate_lease(milliseconds ttl, milliseconds ttl_max, ByteView owner, ByteView note, const Limits& limits) {
  if (ttl < limits.lease_ttl_min || ttl > ttl_max) {
    return fail(Errc::invalid_argument, "a TTL of " + std::to_string(ttl.count()) + " ms; allowed are " +
                                            std::to_string(limits.lease_ttl_min.count()) + " to " +
                                            std::to_string(ttl_max.count()) + " ms");
  }
  if (auto size = check_bytes("an owner name", owner.size(), limits.owner_bytes_max); !size.has_value()) return size;
  return check_bytes("a note", note.size(), limits.note_bytes_max);
}

}  // namespace conclave::mvcc
