#include <algorithm>
#include <future>

#include "cluster.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::test {
namespace {

constexpr std::size_t megabyte_keys = 30;

/// As they are after the puts of the test, apart from their revisions.
bool are_megabytes(const std::vector<KeyValue>& kvs, std::size_t first, std::size_t count) {
  std::size_t number = first;
  return kvs.size() == count && std::ranges::all_of(kvs, [&](const KeyValue& kv) {
           const char letter = static_cast<char>('A' + number++);
           return kv.key == std::string("big/") + letter && kv.value == std::string(1'000'000, letter);
         });
}

}  // namespace

TEST_CASE("sorted ranges, transactions and deletes are answered whatever their size") {
  Cluster cluster(3);
  Client client = cluster.client();
  Revision filled;
  for (char letter = 'A'; letter < static_cast<char>('A' + megabyte_keys); ++letter) {
    const auto put = client.put(std::string("big/") + letter, std::string(1'000'000, letter));
    REQUIRE(put);
    filled = put->header.revision;
  }
  RangeOp all{Keys::prefix("big/")};
  const auto page = client.range(all);
  REQUIRE(page);
  CHECK(page->more);

  all.sort_target = SortTarget::mod;
  const auto sorted = client.range(all);
  REQUIRE(sorted);
  CHECK((are_megabytes(sorted->kvs, 0, megabyte_keys) && !sorted->more));

  std::vector<std::future<bool>> at_once(12);  // more than a connection queues
  for (auto& each : at_once) {
    each = std::async(std::launch::async, [&] {
      const auto again = client.range(all);
      return again && are_megabytes(again->kvs, 0, megabyte_keys);
    });
  }
  for (auto& each : at_once) CHECK(each.get());

  RangeOp names = all;
  names.keys_only = true;
  const Txn nested{{}, {PutOp{"small", "v"}, DeleteOp{Keys::range("big/B", "big/Z"), true}}, {}};
  const auto written = client.txn(Txn{{}, {names, nested, PutOp{"big/A", "v", {}, true}}, {}});
  REQUIRE(written);
  const auto& listed = std::get<RangeResult>(written->results[0].body).kvs;
  CHECK((listed.size() == megabyte_keys && listed.back().value.empty()));
  const auto& inner = std::get<TxnResult>(written->results[1].body).results;
  CHECK_FALSE(std::get<PutResult>(inner[0].body).previous.has_value());
  CHECK(are_megabytes(std::get<DeleteResult>(inner[1].body).previous, 1, 24));
  CHECK(are_megabytes({std::get<PutResult>(written->results[2].body).previous.value_or(KeyValue())}, 0, 1));

  all.at = filled;
  const auto past = client.range(all);
  REQUIRE(past);
  CHECK(are_megabytes(past->kvs, 0, megabyte_keys));
}

}  // namespace conclave::test
