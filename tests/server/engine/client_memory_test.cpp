#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::engine::test {
namespace {

/// One member whose account has 1 MiB. The test's encoding has only keys, so large events have long keys.
struct SmallMember {
  SmallMember() { bench.elect(); }

  void watch(std::uint64_t connection, const std::string& prefix, Revision from = {}) {
    WatchCreate create;
    create.id = WatchId(connection);
    create.spec.kind = mvcc::KeySelector::Kind::prefix;
    create.spec.begin = prefix;
    create.from = from;
    create.bookmarks = false;
    engine.deliver(ClientConnected{ConnectionId(connection), {}, {}});
    engine.deliver(ClientAsked{ConnectionId(connection), RequestId(1), create});
    bench.settle();
  }
  void put(const std::string& key, const std::string& value = "x") {
    bench.write(0, "put " + key + " " + value);
    bench.settle();
  }
  void read_all(std::uint64_t connections) {
    for (std::uint64_t number = 2; number < connections; ++number) engine.deliver(ClientWritten{ConnectionId(number), 1'000'000});
    bench.run(milliseconds(20));
  }
  [[nodiscard]] std::uint64_t used() const { return engine.reader_memory().first; }

  static constexpr std::uint64_t account_bytes = 1U << 20U;
  Bench bench{1, [](Config& config) { config.memory_max = 16 * account_bytes; }};
  Engine& engine = *bench[0].engine;
  const std::vector<std::string>& pushed = bench[0].clients.pushed;
  const std::string long_key = std::string(4000, 'k');
};

TEST_CASE_METHOD(SmallMember, "an event exists once for watches of different prefixes, live or catching up") {
  for (std::uint64_t number = 2; number < 52; ++number) watch(number, std::string(number, 'k'));
  put(long_key);
  for (std::uint64_t number = 52; number < 102; ++number) watch(number, "k", Revision(1));
  CHECK(pushed.size() == 100);
  CHECK(engine.counters().event_encodings == 1);
  CHECK(used() > long_key.size());
  CHECK(used() < 6 * long_key.size());
  read_all(102);
  CHECK(used() == 0);
}

TEST_CASE_METHOD(SmallMember, "watches that do not fit lag and catch up, and leave room for small events") {
  for (std::uint64_t number = 2; number < 303; ++number) watch(number, std::to_string(number) + "/");
  for (std::uint64_t number = 2; number < 302; ++number) put(std::to_string(number) + "/" + long_key);
  CHECK(pushed.size() < 300);
  CHECK(used() <= account_bytes);
  CHECK(engine.is_short_of_memory());
  put("302/small");
  CHECK(pushed.back() == "302@301 +302/small");
  for (int round = 0; round < 4; ++round) read_all(303);
  CHECK(pushed.size() == 301);
  CHECK(bench[0].clients.ended.empty());
  bench.run(seconds(2));
  CHECK_FALSE(engine.is_short_of_memory());
  CHECK(used() == 0);
}

TEST_CASE_METHOD(SmallMember, "while responses fill the account a large read waits, but no small one and no watch") {
  put("large", std::string(10'000, 'v'));
  put("small");
  watch(2, "k");
  engine.count_link_memory(0, account_bytes);
  const RequestId large = bench.get(0, "large");
  const RequestId small = bench.get(0, "small");
  put(long_key);
  bench.run(seconds(1));
  CHECK(bench.reply(0, large) == nullptr);
  CHECK(bench.response(0, small) != nullptr);
  CHECK(pushed.size() == 1);
  engine.count_link_memory(0, 0);
  bench.run(milliseconds(20));
  CHECK(bench.response(0, large) != nullptr);
}

}  // namespace
}  // namespace conclave::engine::test
