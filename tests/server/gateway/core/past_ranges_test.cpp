#include "conclave/gateway_core/past_ranges.hpp"

#include <array>

#include "conclave/test/catch.hpp"

namespace conclave::gateway {
namespace {

mvcc::Op range_of_a_at(std::uint64_t revision) {
  mvcc::RangeOp op;
  op.keys.begin = "a";
  op.at = Revision(revision);
  return {op};
}

mvcc::OpResult with_count(std::uint64_t count) {
  mvcc::RangeResult result;
  result.count = count;
  return {result};
}

std::uint64_t count_in(const mvcc::OpResult& result) { return std::get<mvcc::RangeResult>(result.body).count; }

}  // namespace

TEST_CASE("past ranges are split off all branches, and return to the branches that ran") {
  const std::array inner_success{range_of_a_at(3)};
  const std::array inner_failure{range_of_a_at(0), range_of_a_at(4)};
  const std::array success{range_of_a_at(2)};
  const std::array failure{mvcc::Op{mvcc::TxnOp{{}, inner_success, inner_failure}}, mvcc::Op{mvcc::PutOp{}}, range_of_a_at(5)};
  const mvcc::TxnOp txn{{}, success, failure};
  Arena arena;
  const SplitTxn split = split_off_past(txn, arena);

  REQUIRE(split.past.success.size() == 4);
  mvcc::TxnResult past{true, {}};
  for (const mvcc::Op& op : split.past.success) past.results.push_back(with_count(std::get<mvcc::RangeOp>(op.body).at.value()));
  const auto& in_place = std::get<mvcc::RangeOp>(split.present.failure[2].body);
  CHECK((in_place.at.is_zero() && in_place.count_only && in_place.keys.begin == "a"));

  const mvcc::TxnResult inner{false, {with_count(100), with_count(100)}};
  const mvcc::TxnResult joined = join_results(txn, past, {false, {{inner}, {mvcc::PutResult{}}, with_count(100)}});
  const auto& joined_inner = std::get<mvcc::TxnResult>(joined.results[0].body);
  CHECK(count_in(joined_inner.results[0]) == 100);
  CHECK(count_in(joined_inner.results[1]) == 4);
  CHECK(count_in(joined.results[2]) == 5);
}

}  // namespace conclave::gateway
