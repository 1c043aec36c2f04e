#include "conclave/gateway_core/streamed_response.hpp"

#include <google/protobuf/util/message_differencer.h>

#include "conclave/gateway_core/message_json.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::gateway {
namespace {

std::vector<mvcc::KeyValuePtr> some_rows(const std::string& home, std::uint64_t count) {
  std::vector<mvcc::KeyValuePtr> rows;
  for (std::uint64_t i = 0; i < count; ++i) {
    const mvcc::KeyValue::Versions versions{Revision(i + 1), Revision((i + 1) << (3 * i)), i + 1, LeaseId(i % 2 == 0 ? 0 : ~i)};
    rows.push_back(mvcc::make_key_value(home + "key" + std::to_string(i), std::string(i * i * 70, 'v'), versions));
  }
  return rows;
}

/// A range, one of keys only, an empty one, a put and a transaction with a delete, as `ask` gets them.
mvcc::ResponsePtr mixed_result(const std::string& home, etcdserverpb::TxnRequest& ask) {
  ask.Clear();
  mvcc::TxnResult result{true, {}};
  for (const std::uint64_t count : {17U, 2U, 0U}) {
    ask.add_success()->mutable_request_range();
    result.results.push_back({mvcc::RangeResult{some_rows(home, count), 40, true, {}, count == 2}});
  }
  ask.add_success()->mutable_request_put();
  result.results.push_back({mvcc::PutResult{{}, some_rows("", 2).back()}});
  ask.add_success()->mutable_request_txn()->add_failure()->mutable_request_delete_range();
  result.results.push_back({mvcc::TxnResult{false, {{mvcc::DeleteResult{3, some_rows(home, 3)}}}}});
  return std::make_shared<const mvcc::Response>(mvcc::Response{Revision(9), std::move(result), home.size()});
}

template <class Message>
void check_pieces(Encoding encoding, StreamedResponse streamed, std::size_t piece, const Message& built) {
  const std::size_t announced = streamed.size();
  std::string bytes;
  while (!streamed.done()) bytes += streamed.next(piece);

  Message parsed;
  if (encoding == Encoding::protobuf) {
    CHECK(bytes.size() == announced);
    REQUIRE(parsed.ParseFromString(bytes));
  } else {
    Problem problem;
    const JsonDocument document = JsonDocument::parse(bytes, {}, problem);
    read_message(document.root(problem), parsed);
    REQUIRE_FALSE(problem);
  }
  CHECK(google::protobuf::util::MessageDifferencer::Equals(parsed, built));
}

}  // namespace

TEST_CASE("a streamed response says the same as the message that is built whole") {
  const std::string home = GENERATE("", "home/");
  const std::size_t piece = GENERATE(1U, 1000U, 100'000U);
  const auto encoding = GENERATE(Encoding::protobuf, Encoding::json);
  const Head head{ClusterId(1), MemberId(2), Term(3), Revision(9)};
  etcdserverpb::TxnRequest ask;
  const mvcc::ResponsePtr plain = mixed_result("", ask);
  auto built = answer_of<etcdserverpb::TxnResponse>(head);
  write(std::get<mvcc::TxnResult>(plain->body), ask, head.revision, built);

  const mvcc::ResponsePtr result = mixed_result(home, ask);
  auto skeleton = answer_of<etcdserverpb::TxnResponse>(head);
  DeferredRows rows;
  write(std::get<mvcc::TxnResult>(result->body), ask, head.revision, skeleton, &rows);
  check_pieces(encoding, StreamedResponse(encoding, skeleton, rows, result), piece, built);
}

TEST_CASE("a streamed part of a range says the same as the message that is built whole") {
  const std::string home = GENERATE("", "home/");
  const std::uint64_t count = GENERATE(0U, 17U);
  const bool is_last = GENERATE(false, true);
  const auto encoding = GENERATE(Encoding::protobuf, Encoding::json);
  etcdserverpb::RangeStreamResponse skeleton;
  skeleton.mutable_range_response()->set_count(is_last ? 40 : 0);
  etcdserverpb::RangeStreamResponse built = skeleton;
  add_rows({some_rows("", count), 40, true, {}, false}, *built.mutable_range_response());

  const mvcc::RangeResult page{some_rows(home, count), 40, true, {}, false};
  const auto result = std::make_shared<const mvcc::Response>(mvcc::Response{Revision(9), page, home.size()});
  DeferredRows rows;
  add_rows(std::get<mvcc::RangeResult>(result->body), *skeleton.mutable_range_response(), &rows);
  check_pieces(encoding, StreamedResponse(encoding, skeleton, rows, result), 1000, built);
}

}  // namespace conclave::gateway
