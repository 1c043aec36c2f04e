#include "duplicate_keys.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace conclave::gateway {
namespace {

using BranchOps = google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>;

/// The keys that a branch may put and delete, those of its nested transactions included.
class BranchWrites {
 public:
  /// Returns nothing if the branch has a duplicate key.
  static std::optional<BranchWrites> of(const BranchOps& operations) {
    BranchWrites writes;
    for (const etcdserverpb::RequestOp& op : operations) {
      if (!op.has_request_delete_range()) continue;
      const etcdserverpb::DeleteRangeRequest& erase = op.request_delete_range();
      writes.add_delete(erase.key(), erase.range_end().empty() ? erase.key() + '\0' : erase.range_end());
    }
    for (const etcdserverpb::RequestOp& op : operations) {
      if (op.has_request_txn() && !writes.add_nested(op.request_txn())) return std::nullopt;
    }
    for (const etcdserverpb::RequestOp& op : operations) {
      if (op.has_request_put() && !writes.add_put(op.request_put().key())) return std::nullopt;
    }
    return writes;
  }

 private:
  [[nodiscard]] bool add_put(std::string_view key) {
    const auto after = deletes_.upper_bound(key);
    const bool is_deleted = after != deletes_.begin() && key < std::prev(after)->second;
    return !is_deleted && puts_.insert(key).second;
  }

  void add_delete(std::string begin, std::string end) {
    if (end <= begin) return;
    auto next = deletes_.upper_bound(begin);
    if (next != deletes_.begin() && std::prev(next)->second >= begin) begin = (--next)->first;
    for (; next != deletes_.end() && next->first <= end; next = deletes_.erase(next)) end = std::max(end, next->second);
    deletes_.emplace(std::move(begin), std::move(end));
  }

  /// Only one of the two branches runs, so they do not conflict with each other.
  [[nodiscard]] bool add_nested(const etcdserverpb::TxnRequest& nested) {
    std::optional<BranchWrites> success = of(nested.success());
    std::optional<BranchWrites> failure = of(nested.failure());
    if (!success || !failure) return false;
    success->puts_.merge(failure->puts_);
    if (!std::ranges::all_of(success->puts_, [this](std::string_view key) { return add_put(key); })) return false;
    for (const auto& [begin, end] : success->deletes_) add_delete(begin, end);
    for (const auto& [begin, end] : failure->deletes_) add_delete(begin, end);
    return true;
  }

  std::set<std::string_view> puts_;                          // they point into the request
  std::map<std::string, std::string, std::less<>> deletes_;  // begin to end; no two ranges touch
};

bool branch_has_duplicates(const BranchOps& operations) {
  // Most transactions have one operation in a branch, and need no memory for the check.
  if (operations.size() == 1 && !operations[0].has_request_txn()) return false;
  return !BranchWrites::of(operations).has_value();
}

}  // namespace

bool has_duplicate_keys(const etcdserverpb::TxnRequest& request) {
  return branch_has_duplicates(request.success()) || branch_has_duplicates(request.failure());
}

}  // namespace conclave::gateway
