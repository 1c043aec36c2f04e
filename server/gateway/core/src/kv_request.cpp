#include "conclave/gateway_core/kv_request.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>
#include <vector>

#include "duplicate_keys.hpp"

namespace conclave::gateway {
namespace {

using etcdserverpb::RequestOp;

constexpr std::size_t depth_max = 4;

void no_key(Problem& problem) { note(problem, Code::invalid_argument, "etcdserver: key is not provided"); }

/// Negative numbers mean no limit, the present, or no bound, as zero does.
std::uint64_t not_negative(std::int64_t value) { return value < 0 ? 0 : static_cast<std::uint64_t>(value); }

void read_bounds(const etcdserverpb::RangeRequest& ask, mvcc::RangeOp& op) {
  if (op.count_only) return;  // the count leaves them aside
  op.min_mod = Revision(not_negative(ask.min_mod_revision()));
  op.max_mod = Revision(not_negative(ask.max_mod_revision()));
  op.min_create = Revision(not_negative(ask.min_create_revision()));
  op.max_create = Revision(not_negative(ask.max_create_revision()));
  // No key is as old as that.
  if (ask.max_mod_revision() < 0 || ask.max_create_revision() < 0)
    op.min_mod = Revision(static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max()));
}

mvcc::SortTarget sort_target(const etcdserverpb::RangeRequest& ask) {
  using etcdserverpb::RangeRequest;
  if (!RangeRequest::SortOrder_IsValid(ask.sort_order())) return mvcc::SortTarget::key;  // etcd 3.5 does not sort then
  switch (ask.sort_target()) {
    case RangeRequest::VERSION: return mvcc::SortTarget::version;
    case RangeRequest::CREATE: return mvcc::SortTarget::create;
    case RangeRequest::MOD: return mvcc::SortTarget::mod;
    case RangeRequest::VALUE: return mvcc::SortTarget::value;
    default: return mvcc::SortTarget::key;
  }
}

/// A compare with a known result. It still names its keys, because the user needs permission to read them.
mvcc::Compare constant_compare(const mvcc::KeySelector& keys, bool holds) {
  return {keys, mvcc::CompareTarget::existence, mvcc::CompareRelation::less, holds ? 2U : 0U, {}};
}

mvcc::CompareRelation relation_of(const etcdserverpb::Compare& ask) {
  switch (ask.result()) {
    case etcdserverpb::Compare::GREATER: return mvcc::CompareRelation::greater;
    case etcdserverpb::Compare::LESS: return mvcc::CompareRelation::less;
    case etcdserverpb::Compare::NOT_EQUAL: return mvcc::CompareRelation::not_equal;
    default: return mvcc::CompareRelation::equal;
  }
}

/// The target, and what is compared with it: zero where the request has the field of another.
std::pair<mvcc::CompareTarget, std::int64_t> target_of(const etcdserverpb::Compare& ask) {
  switch (ask.target()) {
    case etcdserverpb::Compare::CREATE: return {mvcc::CompareTarget::create, ask.create_revision()};
    case etcdserverpb::Compare::MOD: return {mvcc::CompareTarget::mod, ask.mod_revision()};
    case etcdserverpb::Compare::VALUE: return {mvcc::CompareTarget::value, 0};
    case etcdserverpb::Compare::LEASE: return {mvcc::CompareTarget::lease, ask.lease()};
    default: return {mvcc::CompareTarget::version, ask.version()};
  }
}

mvcc::Compare read_compare(const etcdserverpb::Compare& ask, Problem& problem) {
  using Relation = mvcc::CompareRelation;
  if (ask.key().empty()) no_key(problem);
  const mvcc::KeySelector keys = selector(ask.key(), ask.range_end());
  const Relation relation = relation_of(ask);
  const auto [target, number] = target_of(ask);
  // In etcd an unknown relation holds unless there is no value to compare, and an unknown target equals everything.
  if (!etcdserverpb::Compare::CompareResult_IsValid(ask.result())) {
    if (target != mvcc::CompareTarget::value) return constant_compare(keys, true);
    return {keys, mvcc::CompareTarget::existence, Relation::equal, 1, {}};
  }
  if (!etcdserverpb::Compare::CompareTarget_IsValid(ask.target())) return constant_compare(keys, relation == Relation::equal);
  if (target == mvcc::CompareTarget::value) return {keys, target, relation, 0, ask.value()};
  // Only the ID of a lease can equal a negative number.
  const bool names_lease = target == mvcc::CompareTarget::lease && (relation == Relation::equal || relation == Relation::not_equal);
  if (number < 0 && !names_lease) return constant_compare(keys, relation == Relation::greater || relation == Relation::not_equal);
  return {keys, target, relation, static_cast<std::uint64_t>(number), {}};
}

template <class T>
std::span<const T> kept(const std::vector<T>& items, Arena& arena) {
  const std::span<T> out = arena.make_span<T>(items.size());
  std::ranges::copy(items, out.begin());
  return out;
}

/// Reads a transaction with those in it.
class Planner {
 public:
  Planner(TxnPlan& plan, Arena& arena, Problem& problem) : plan_(plan), arena_(arena), problem_(problem) {}

  /// `operations_left`: by etcd's count, in which the longest list of a transaction is taken from what is left to those in it.
  mvcc::TxnOp read(const etcdserverpb::TxnRequest& ask, int operations_left, std::size_t depth) {
    const int longest = std::max({ask.compare_size(), ask.success_size(), ask.failure_size()});
    if (longest > operations_left) note(problem_, Code::invalid_argument, "etcdserver: too many operations in txn request");
    if (depth > depth_max) note(problem_, Code::invalid_argument, "conclave: transactions are nested more than 4 levels deep");
    mvcc::TxnOp op;
    if (problem_) return op;
    op.compares = compares(ask);
    const std::size_t before = plan_.operations;
    op.success = branch(ask.success(), operations_left - longest, depth);
    const std::size_t one_way = std::exchange(plan_.operations, before);
    op.failure = branch(ask.failure(), operations_left - longest, depth);
    plan_.operations = std::max(plan_.operations, one_way);
    return op;
  }

 private:
  std::span<const mvcc::Compare> compares(const etcdserverpb::TxnRequest& ask) {
    std::vector<mvcc::Compare> out;
    for (const etcdserverpb::Compare& item : ask.compare()) out.push_back(read_compare(item, problem_));
    return kept(out, arena_);
  }

  std::span<const mvcc::Op> branch(const google::protobuf::RepeatedPtrField<RequestOp>& items, int operations_left,
                                   std::size_t depth) {
    std::vector<mvcc::Op> out;
    for (const RequestOp& item : items) {
      if (problem_) break;
      if (!item.request_range().count_only()) ++plan_.operations;
      if (item.has_request_txn())
        out.push_back({read(item.request_txn(), operations_left, depth + 1)});
      else
        operation(item, out);
    }
    return kept(out, arena_);
  }

  void operation(const RequestOp& item, std::vector<mvcc::Op>& out) {
    if (item.has_request_range()) return range(item.request_range(), out);
    plan_.changes = true;
    if (item.has_request_put()) {
      out.push_back({put_op(item.request_put(), problem_)});
    } else if (item.has_request_delete_range()) {
      out.push_back({delete_op(item.request_delete_range(), problem_)});
    } else {
      note(problem_, Code::invalid_argument, "etcdserver: key not found");  // etcd's answer to an operation without a request
    }
  }

  void range(const etcdserverpb::RangeRequest& ask, std::vector<mvcc::Op>& out) {
    const mvcc::RangeOp op = range_op(ask, problem_);
    plan_.serializable = plan_.serializable && ask.serializable();
    plan_.reads_past = plan_.reads_past || !op.at.is_zero();
    out.push_back({op});
    if (is_counted_apart(ask)) out.push_back({count_op(op)});
  }

  TxnPlan& plan_;
  Arena& arena_;
  Problem& problem_;
};

}  // namespace

mvcc::KeySelector selector(ByteView key, ByteView range_end) {
  using Kind = mvcc::KeySelector::Kind;
  if (range_end.empty()) return {Kind::single, key, {}};
  if (range_end == ByteView("\0", 1)) return {Kind::from, key, {}};
  return {Kind::range, key, range_end};
}

mvcc::RangeOp range_op(const etcdserverpb::RangeRequest& ask, Problem& problem) {
  if (ask.key().empty()) no_key(problem);
  if (!etcdserverpb::RangeRequest::SortTarget_IsValid(ask.sort_target()))
    note(problem, Code::invalid_argument, "etcdserver: invalid sort option");
  mvcc::RangeOp op;
  op.keys = selector(ask.key(), ask.range_end());
  op.at = Revision(not_negative(ask.revision()));
  op.limit = not_negative(ask.limit());
  op.keys_only = ask.keys_only();
  op.count_only = ask.count_only();
  op.sort_target = sort_target(ask);
  op.sort_order =
      ask.sort_order() == etcdserverpb::RangeRequest::DESCEND ? mvcc::SortOrder::descending : mvcc::SortOrder::ascending;
  read_bounds(ask, op);
  return op;
}

mvcc::PutOp put_op(const etcdserverpb::PutRequest& ask, Problem& problem) {
  mvcc::PutOp op;
  op.key = ask.key();
  op.value = ask.value();
  op.lease = LeaseId(static_cast<std::uint64_t>(ask.lease()));
  op.want_previous = ask.prev_kv();
  op.ignore_value = ask.ignore_value();
  op.ignore_lease = ask.ignore_lease();
  if (op.key.empty()) no_key(problem);
  if (op.ignore_value && !op.value.empty()) note(problem, Code::invalid_argument, "etcdserver: value is provided");
  if (op.ignore_lease && !op.lease.is_zero()) note(problem, Code::invalid_argument, "etcdserver: lease is provided");
  return op;
}

mvcc::DeleteOp delete_op(const etcdserverpb::DeleteRangeRequest& ask, Problem& problem) {
  if (ask.key().empty()) no_key(problem);
  return {selector(ask.key(), ask.range_end()), ask.prev_kv()};
}

bool is_counted_apart(const etcdserverpb::RangeRequest& ask) {
  return !ask.count_only() && (ask.min_mod_revision() != 0 || ask.max_mod_revision() != 0 || ask.min_create_revision() != 0 ||
                               ask.max_create_revision() != 0);
}

mvcc::RangeOp count_op(const mvcc::RangeOp& range) {
  mvcc::RangeOp count;
  count.keys = range.keys;
  count.at = range.at;
  count.count_only = true;
  return count;
}

TxnPlan plan_txn(const etcdserverpb::TxnRequest& ask, Arena& arena, Problem& problem, std::size_t operations_max) {
  TxnPlan plan;
  plan.op = Planner(plan, arena, problem).read(ask, static_cast<int>(operations_max), 1);
  if (!problem && has_duplicate_keys(ask)) problem = api_error(Errc::duplicate_key, {});
  return plan;
}

}  // namespace conclave::gateway
