#include <algorithm>

#include "conclave/gateway_core/kv_answer.hpp"
#include "conclave/gateway_core/kv_request.hpp"
#include "conclave/gateway_core/message_json.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::gateway;

namespace {

using KeysKind = mvcc::KeySelector::Kind;

/// A request as it is written in JSON.
template <class Request>
Request request_of(ByteView text) {
  Problem problem;
  const JsonDocument document = JsonDocument::parse(text, {}, problem);
  Request request;
  read_message(document.root(problem), request);
  INFO(text);
  INFO((problem ? problem->text : std::string()));
  REQUIRE_FALSE(problem.has_value());
  return request;
}

/// What is told of one that is wrong.
std::string told(const Problem& problem) {
  REQUIRE(problem.has_value());
  return std::to_string(static_cast<int>(problem->code)) + " " + problem->text;
}

mvcc::RangeOp range_in(ByteView text) {
  static etcdserverpb::RangeRequest ask;  // the operation points into it
  ask = request_of<etcdserverpb::RangeRequest>(text);
  Problem problem;
  const mvcc::RangeOp op = range_op(ask, problem);
  REQUIRE_FALSE(problem.has_value());
  return op;
}

std::string put_refusal(ByteView text) {
  Problem problem;
  (void)put_op(request_of<etcdserverpb::PutRequest>(text), problem);
  return told(problem);
}

/// A transaction with what its plan points into.
struct Planned {
  explicit Planned(ByteView text) : ask(request_of<etcdserverpb::TxnRequest>(text)), plan(plan_txn(ask, arena, problem)) {}
  etcdserverpb::TxnRequest ask;
  Arena arena;
  Problem problem;
  TxnPlan plan;
};

mvcc::KeyValuePtr key_value(std::string_view key, std::string_view value, std::uint64_t revision) {
  return mvcc::make_key_value(key, value, {Revision(revision), Revision(revision), 1, LeaseId(0)});
}

const Head kv_head{ClusterId(11), MemberId(18446744073709551615U), Term(3), Revision(9)};

std::string with_head(const std::string& rest) {
  return R"({"header":{"cluster_id":"11","member_id":"18446744073709551615","revision":"9","raft_term":"3"})" + rest + "}";
}

/// The answer to a result, in JSON.
template <class Answer, class Result>
std::string answered(const Result& result) {
  auto answer = answer_of<Answer>(kv_head);
  write(result, answer);
  return to_json(answer);
}

/// `count` operations in each branch.
std::string branches(int success, int failure, const std::string& operation) {
  const auto many = [&](int count) {
    std::string text;
    for (int i = 0; i < count; ++i) text += (i == 0 ? "" : ",") + operation;
    return text;
  };
  return R"({"success":[)" + many(success) + R"(],"failure":[)" + many(failure) + "]}";
}

}  // namespace

TEST_CASE("a range reads every field, in both spellings") {
  const mvcc::RangeOp op =
      range_in(R"({"key":"YQ==","rangeEnd":"Yg==","limit":"3","revision":7,"sort_order":"DESCEND","sortTarget":"MOD",
    "keys_only":true,"minModRevision":"2","max_mod_revision":"8","min_create_revision":"1","maxCreateRevision":"9"})");
  CHECK(op.keys.kind == KeysKind::range);
  CHECK(op.keys.begin == "a");
  CHECK(op.keys.end == "b");
  CHECK(op.limit == 3);
  CHECK(op.at == Revision(7));
  CHECK(op.sort_order == mvcc::SortOrder::descending);
  CHECK(op.sort_target == mvcc::SortTarget::mod);
  CHECK(op.keys_only);
  CHECK(op.min_mod == Revision(2));
  CHECK(op.max_mod == Revision(8));
  CHECK(op.min_create == Revision(1));
  CHECK(op.max_create == Revision(9));
}

TEST_CASE("a range end of one zero byte means everything from the key on") {
  CHECK(range_in(R"({"key":"YQ=="})").keys.kind == KeysKind::single);
  const mvcc::RangeOp all = range_in(R"({"key":"AA==","range_end":"AA=="})");
  CHECK(all.keys.kind == KeysKind::from);
  CHECK(all.keys.begin == ByteView("\0", 1));
}

TEST_CASE("a count leaves bounds on revisions aside, as etcd does") {
  CHECK(range_in(R"({"key":"YQ==","count_only":true,"min_mod_revision":5})").min_mod == Revision());
  CHECK(is_counted_apart(request_of<etcdserverpb::RangeRequest>(R"({"min_mod_revision":5})")));
  CHECK_FALSE(is_counted_apart(request_of<etcdserverpb::RangeRequest>(R"({"min_mod_revision":5,"count_only":true})")));
  CHECK_FALSE(is_counted_apart(request_of<etcdserverpb::RangeRequest>(R"({"key":"YQ=="})")));
}

TEST_CASE("negative limits and revisions mean none, and no key is older than a negative bound") {
  const mvcc::RangeOp op = range_in(R"({"key":"YQ==","limit":"-1","revision":"-5","min_mod_revision":-1})");
  CHECK(op.limit == 0);
  CHECK(op.at == Revision());
  CHECK(op.min_mod == Revision());
  CHECK(range_in(R"({"key":"YQ==","max_mod_revision":-1})").min_mod > Revision(1ULL << 62U));
}

TEST_CASE("a put reads every field and knows what excludes what") {
  const auto ask = request_of<etcdserverpb::PutRequest>(R"({"key":"YQ==","value":"Yg==","lease":"5","prev_kv":true})");
  Problem problem;
  const mvcc::PutOp op = put_op(ask, problem);
  CHECK_FALSE(problem.has_value());
  CHECK(op.key == "a");
  CHECK(op.value == "b");
  CHECK(op.lease == LeaseId(5));
  CHECK(op.want_previous);
  CHECK(put_refusal("{}") == "3 etcdserver: key is not provided");
  CHECK(put_refusal(R"({"key":"YQ==","value":"Yg==","ignore_value":true})") == "3 etcdserver: value is provided");
  CHECK(put_refusal(R"({"key":"YQ==","lease":1,"ignoreLease":true})") == "3 etcdserver: lease is provided");
  Problem no_range;
  (void)range_op({}, no_range);
  CHECK(told(no_range) == "3 etcdserver: key is not provided");
  Problem no_delete;
  (void)delete_op({}, no_delete);
  CHECK(told(no_delete) == "3 etcdserver: key is not provided");
}

TEST_CASE("a transaction reads compares of every target, and operations of every kind") {
  const Planned txn(R"({
    "compare":[{"key":"YQ=="},{"key":"YQ==","target":"MOD","result":"GREATER","mod_revision":"4"},
               {"key":"YQ==","target":1,"result":3,"createRevision":5},{"key":"YQ==","target":"VALUE","value":"eA=="},
               {"key":"YQ==","target":"LEASE","result":"LESS","lease":"6","range_end":"Yg=="}],
    "success":[{"requestPut":{"key":"YQ==","value":"Yg=="}},{"request_range":{"key":"YQ=="}}],
    "failure":[{"request_delete_range":{"key":"YQ=="}},{"request_txn":{"success":[{"request_range":{"key":"Yw=="}}]}}]})");
  REQUIRE_FALSE(txn.problem.has_value());
  const mvcc::TxnOp& op = txn.plan.op;
  REQUIRE(op.compares.size() == 5);
  CHECK(op.compares[0].target == mvcc::CompareTarget::version);
  CHECK(op.compares[0].relation == mvcc::CompareRelation::equal);
  CHECK(op.compares[1].target == mvcc::CompareTarget::mod);
  CHECK(op.compares[1].relation == mvcc::CompareRelation::greater);
  CHECK(op.compares[1].number == 4);
  CHECK(op.compares[2].target == mvcc::CompareTarget::create);
  CHECK(op.compares[2].relation == mvcc::CompareRelation::not_equal);
  CHECK(op.compares[3].value == "x");
  CHECK(op.compares[4].keys.kind == KeysKind::range);
  REQUIRE(op.success.size() == 2);
  REQUIRE(op.failure.size() == 2);
  CHECK(std::get<mvcc::TxnOp>(op.failure[1].body).success.size() == 1);
  CHECK(txn.plan.changes);
  CHECK_FALSE(txn.plan.serializable);
}

TEST_CASE("a compare whose result is known still names its key") {
  const auto result_of = [](const std::string& fields) {
    const Planned txn(R"({"compare":[{"key":"YQ==",)" + fields + "}]}");
    REQUIRE(txn.plan.op.compares.size() == 1);
    const mvcc::Compare& compare = txn.plan.op.compares[0];
    CHECK(compare.keys.begin == "a");
    if (compare.target != mvcc::CompareTarget::existence) return std::string("depends");
    return std::string(compare.number > 1 ? "holds" : "fails");
  };
  CHECK(result_of(R"("target":"MOD","mod_revision":"-1","result":"EQUAL")") == "fails");
  CHECK(result_of(R"("target":"MOD","mod_revision":"-1","result":"LESS")") == "fails");
  CHECK(result_of(R"("target":"MOD","mod_revision":"-1","result":"GREATER")") == "holds");
  CHECK(result_of(R"("target":"MOD","mod_revision":"-1","result":"NOT_EQUAL")") == "holds");
  CHECK(result_of(R"("target":"LEASE","lease":"-1","result":"EQUAL")") == "depends");
}

TEST_CASE("an unknown sort target is rejected") {
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_sort_target(static_cast<etcdserverpb::RangeRequest::SortTarget>(9));
  Problem problem;
  (void)range_op(request, problem);
  CHECK(told(problem) == "3 etcdserver: invalid sort option");
}

TEST_CASE("a duplicate key is rejected in either branch, before the transaction runs") {
  const auto is_rejected = [](const std::string& operations) {
    const Planned txn(R"({"failure":[)" + operations + "]}");
    if (txn.problem) CHECK(told(txn.problem) == "3 etcdserver: duplicate key given in txn request");
    return txn.problem.has_value();
  };
  const auto erase = [](const std::string& key, const std::string& end) {
    return R"({"request_delete_range":{"key":")" + key + R"(","range_end":")" + end + R"("}})";
  };
  const auto nested = [](const std::string& success, const std::string& failure) {
    return R"({"request_txn":{"success":[)" + success + R"(],"failure":[)" + failure + "]}}";
  };
  const std::string put_c = R"({"request_put":{"key":"Yw=="}})";
  CHECK(is_rejected(put_c + "," + put_c));
  CHECK(is_rejected(put_c + "," + erase("Yw==", "")));
  CHECK(is_rejected(erase("YQ==", "ZA==") + "," + erase("Yg==", "Yw==") + "," + put_c));  // [a, d) and [b, c)
  CHECK(is_rejected(nested("", put_c) + "," + put_c));
  CHECK(is_rejected(nested(put_c + "," + put_c, "")));
  CHECK_FALSE(is_rejected(erase("YQ==", "Yw==") + "," + erase("ZA==", "YQ==") + "," + put_c));  // [a, c) and [d, a)
  CHECK_FALSE(is_rejected(erase("Yw==", "") + "," + erase("Yw==", "")));
  CHECK_FALSE(is_rejected(nested(put_c, put_c)));
  CHECK_FALSE(is_rejected(nested(erase("Yw==", ""), put_c)));
}

TEST_CASE("operations are counted for each branch, and each range once") {
  const std::string range = R"({"request_range":{"key":"YQ==","min_mod_revision":1}})";
  const std::string too_many = "3 etcdserver: too many operations in txn request";
  CHECK_FALSE(Planned(branches(128, 128, range)).problem.has_value());
  CHECK(told(Planned(branches(129, 0, range)).problem) == too_many);
  CHECK(told(Planned(branches(0, 129, range)).problem) == too_many);
  // What is within has what is left.
  const auto nested = [&](int outer, int inner) {
    std::string text = branches(outer - 1, 0, range);
    return text.insert(text.find('[') + 1, R"({"request_txn":)" + branches(inner, 0, range) + (outer > 1 ? "}," : "}"));
  };
  CHECK_FALSE(Planned(nested(100, 28)).problem.has_value());
  CHECK(told(Planned(nested(100, 29)).problem) == too_many);
}

TEST_CASE("what no transaction may be is refused before it is carried out") {
  std::string nested = R"({"success":[]})";
  for (int i = 0; i < 3; ++i) nested = R"({"success":[{"request_txn":)" + nested + "}]}";
  CHECK_FALSE(Planned(nested).problem.has_value());
  nested = R"({"success":[{"request_txn":)" + nested + "}]}";
  CHECK(told(Planned(nested).problem) == "3 conclave: transactions are nested more than 4 levels deep");
  CHECK(told(Planned(R"({"success":[{}]})").problem) == "3 etcdserver: key not found");
  const Planned old(R"({"success":[{"request_range":{"key":"YQ==","revision":3}},{"request_range":{"key":"YQ==","revision":5}}]})");
  CHECK(old.plan.reads_past);
}

TEST_CASE("a range's answer leaves out what is zero and may come in pages") {
  auto answer = answer_of<etcdserverpb::RangeResponse>(kv_head);
  CHECK(to_json(answer) == with_head(""));
  mvcc::RangeResult page;
  page.kvs = {key_value("a", "x", 2)};
  add_rows(page, answer);
  page.kvs = {key_value("b", "y", 3)};
  page.keys_only = true;
  add_rows(page, answer);
  CHECK(to_json(answer) ==
        with_head(R"(,"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"eA=="},)"
                  R"({"key":"Yg==","create_revision":"3","mod_revision":"3","version":"1"}])"));
}

TEST_CASE("answers to puts and deletes carry what was there before") {
  mvcc::PutResult put;
  CHECK(answered<etcdserverpb::PutResponse>(put) == with_head(""));
  put.prev = mvcc::make_key_value("a", "x", {Revision(2), Revision(3), 2, LeaseId(77)});
  CHECK(
      answered<etcdserverpb::PutResponse>(put) ==
      with_head(R"(,"prev_kv":{"key":"YQ==","create_revision":"2","mod_revision":"3","version":"2","value":"eA==","lease":"77"})"));
  mvcc::DeleteResult erase;
  CHECK(answered<etcdserverpb::DeleteRangeResponse>(erase) == with_head(""));
  erase.deleted = 1;
  erase.prev = {key_value("a", "x", 2)};
  CHECK(answered<etcdserverpb::DeleteRangeResponse>(erase) ==
        with_head(
            R"(,"deleted":"1","prev_kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"eA=="}])"));
}

TEST_CASE("a transaction's answer has one response for each operation that was asked") {
  const Planned txn(R"({"success":[{"request_range":{"key":"YQ==","min_mod_revision":2}},{"request_put":{"key":"YQ=="}},
                              {"request_delete_range":{"key":"Yg=="}},{"request_txn":{}}]})");
  REQUIRE(txn.plan.op.success.size() == 5);  // the first range is counted apart
  mvcc::TxnResult result;
  result.succeeded = true;
  mvcc::RangeResult range;
  range.kvs = {key_value("a", "x", 2)};
  range.count = 1;
  mvcc::RangeResult count;
  count.count = 6;
  mvcc::DeleteResult erase;
  erase.deleted = 2;
  result.results.push_back({range});
  result.results.push_back({count});
  result.results.push_back({mvcc::PutResult{}});
  result.results.push_back({erase});
  result.results.push_back({mvcc::TxnResult{}});
  const auto told_of = [&](const mvcc::TxnResult& outcome) {
    auto answer = answer_of<etcdserverpb::TxnResponse>(kv_head);
    write(outcome, txn.ask, Revision(9), answer);
    return to_json(answer);
  };
  const std::string eight = R"({"header":{"revision":"8"})";  // before the first change
  const std::string nine = R"({"header":{"revision":"9"})";
  CHECK(
      told_of(result) ==
      with_head(R"(,"succeeded":true,"responses":[{"response_range":)" + eight +
                R"(,"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"eA=="}],"count":"6"}},)" +
                R"({"response_put":)" + nine + R"(}},{"response_delete_range":)" + nine + R"(,"deleted":"2"}},)" +
                R"({"response_txn":{"header":{}}}])"));
  CHECK(told_of({}) == with_head(""));
}
