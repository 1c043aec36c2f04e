#include "conclave/gateway_core/key_namespace.hpp"

#include "conclave/gateway_core/api_error.hpp"
#include "conclave/mvcc/access.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::gateway;

namespace {

using Keys = mvcc::KeySelector;

const KeyNamespace ann("ann/");

/// Where a selector of a user points to in the store: its kind, begin and end.
std::string prefixed(const KeyNamespace& space, const Keys& keys) {
  Keep keep;
  mvcc::DeleteOp erase;
  erase.keys = keys;
  const mvcc::Op op = space.add_prefix(mvcc::Op{erase}, keep);
  const Keys& out = std::get<mvcc::DeleteOp>(op.body).keys;
  return std::to_string(static_cast<int>(out.kind)) + " " + std::string(out.begin) + " " + std::string(out.end);
}

mvcc::KeyValuePtr stored(std::string_view key, std::string_view value) {
  return mvcc::make_key_value(key, value, {Revision(3), Revision(4), 2, LeaseId(5)});
}

template <class Result>
Result brought_out(Result result) {
  const engine::ReplyBody in = std::make_shared<const mvcc::Response>(mvcc::Response{Revision(9), std::move(result)});
  const engine::ReplyBody out = ann.strip_prefix(in);
  const auto& response = *std::get<mvcc::ResponsePtr>(out);
  CHECK(response.revision == Revision(9));
  return std::get<Result>(response.body);
}

}  // namespace

TEST_CASE("no range of a user reaches beyond the namespace") {
  CHECK(prefixed(ann, {Keys::Kind::single, "k", {}}) == "0 ann/k ");
  CHECK(prefixed(ann, {Keys::Kind::range, "a", "b"}) == "1 ann/a ann/b");
  CHECK(prefixed(ann, {Keys::Kind::prefix, "", {}}) == "2 ann/ ");
  CHECK(prefixed(ann, {Keys::Kind::from, "k", {}}) == "1 ann/k ann0");
  CHECK(prefixed(KeyNamespace("a\xff"), {Keys::Kind::from, "", {}}) == "1 a\xff b");
  CHECK(prefixed(KeyNamespace("\xff"), {Keys::Kind::from, "k", {}}) == "3 \xffk ");
}

TEST_CASE("every key of a nested transaction gets the namespace's prefix") {
  const std::array<mvcc::Compare, 1> compares{
      mvcc::Compare{{Keys::Kind::single, "c", {}}, mvcc::CompareTarget::value, mvcc::CompareRelation::equal, 0, "unchanged"}};
  mvcc::PutOp put;
  put.key = "p";
  put.value = "unchanged";
  const std::array<mvcc::Op, 1> puts{mvcc::Op{put}};
  const std::array<mvcc::Op, 1> nested{mvcc::Op{mvcc::TxnOp{compares, {}, puts}}};
  engine::ReadRequest read;
  read.query = mvcc::TxnOp{{}, nested, {}};
  const engine::ClientBody body = ann.add_prefix(engine::ClientBody(std::move(read)));
  const auto& outer = std::get<mvcc::TxnOp>(std::get<engine::ReadRequest>(body).query);
  const auto& inner = std::get<mvcc::TxnOp>(outer.success.front().body);
  CHECK(inner.compares.front().keys.begin == "ann/c");
  CHECK(inner.compares.front().value == "unchanged");
  CHECK(std::get<mvcc::PutOp>(inner.failure.front().body).key == "ann/p");
  CHECK(std::get<mvcc::PutOp>(inner.failure.front().body).value == "unchanged");
}

TEST_CASE("watches and lock waiters get the namespace's prefix") {
  engine::WatchCreate watch;
  watch.spec.kind = Keys::Kind::from;
  const engine::ClientBody everything = ann.add_prefix(engine::ClientBody(watch));
  const auto& spec = std::get<engine::WatchCreate>(everything).spec;
  CHECK(spec.kind == Keys::Kind::range);
  CHECK(spec.begin == "ann/");
  CHECK(spec.end == "ann0");
  const engine::ClientBody turn = ann.add_prefix(engine::ClientBody(engine::TurnWatch{engine::WatchId(1), {"q/", "q/1", 1}}));
  CHECK(std::get<engine::TurnWatch>(turn).spec.prefix == "ann/q/");
  CHECK(std::get<engine::TurnWatch>(turn).spec.own_key == "ann/q/1");
}

TEST_CASE("responses lose the prefix and keep everything else") {
  mvcc::RangeResult range;
  range.kvs = {stored("ann/k", "v")};
  range.next_key = "ann/l";
  range.count = 7;
  const auto shown = brought_out(range);
  CHECK(*shown.kvs.front() == *stored("k", "v"));
  CHECK(shown.next_key == "l");
  CHECK(shown.count == 7);
  mvcc::TxnResult txn;
  txn.results.push_back({mvcc::PutResult{"ann/made", stored("ann/k", "before")}});
  txn.results.push_back({mvcc::DeleteResult{1, {stored("ann/gone", "v")}}});
  const auto parts = brought_out(txn).results;
  CHECK(std::get<mvcc::PutResult>(parts[0].body).key == "made");
  CHECK(std::get<mvcc::PutResult>(parts[0].body).prev->key() == "k");
  CHECK(std::get<mvcc::DeleteResult>(parts[1].body).prev.front()->key() == "gone");
}

TEST_CASE("a lease shows a user only the keys in the namespace") {
  mvcc::LeaseInfo lease;
  lease.keys = {"ann/k", "bob/secret"};
  const engine::ReplyBody out = ann.strip_prefix(engine::ReplyBody(lease));
  CHECK(std::get<mvcc::LeaseInfo>(out).keys == std::vector<std::string>{"k"});
}

TEST_CASE("refusals of logins and rules have etcd's codes and texts") {
  const auto told = [](Errc code, std::string_view context) {
    const ApiError error = api_error(code, context);
    return std::to_string(static_cast<int>(error.code)) + " " + error.text;
  };
  namespace text = mvcc::access_text;
  CHECK(told(Errc::unauthenticated, text::user_empty) == "3 etcdserver: user name is empty");
  CHECK(told(Errc::unauthenticated, text::invalid_token) == "16 etcdserver: invalid auth token");
  CHECK(told(Errc::unauthenticated, text::login_failed) == "3 etcdserver: authentication failed, invalid user ID or password");
  CHECK(told(Errc::unauthenticated, text::user_missing) == "7 etcdserver: permission denied");
  CHECK(told(Errc::permission_denied, "\"eve\" may not read \"secret\"") == "7 etcdserver: permission denied");
  CHECK(told(Errc::key_not_found, text::user_missing) == "9 etcdserver: user name not found");
  CHECK(told(Errc::invalid_argument, text::root_user_missing) == "9 etcdserver: root user does not exist");
  CHECK(told(Errc::key_not_found, {}) == "3 etcdserver: key not found");
}
