#include <map>

#include "conclave/discovery_core/expiring_cache.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {
Instant second(std::int64_t number) { return Instant(seconds(1'000 + number)); }
}  // namespace

TEST_CASE("a cache entry lasts for its lifetime and reports its age") {
  ExpiringCache cache(10'000);
  cache.put("a", "text", second(0), seconds(10));
  cache.put("never", "text", second(0), seconds(0));
  CHECK_FALSE(cache.find("never", second(0)));
  const auto found = cache.find("a", second(9));
  REQUIRE(found);
  CHECK(found->text == "text");
  CHECK(found->age == seconds(9));
  CHECK(found->until == second(10));
  CHECK_FALSE(cache.find("a", second(10)));
  CHECK(cache.size() == 0);
  cache.put("a", "old", second(0), seconds(10));
  cache.put("a", "new", second(5), seconds(10));
  CHECK(cache.find("a", second(12))->text == "new");
}

TEST_CASE("a full cache evicts the least recently used entry") {
  ExpiringCache cache(100'000);
  for (int i = 0; i < 10'000; ++i) {
    cache.put(std::to_string(i), std::string(100, 'x'), second(0), seconds(100));
    REQUIRE(cache.find("0", second(1)));  // always in use
  }
  CHECK(cache.size() > 100);
  CHECK(cache.size() < 1'000);
  CHECK(cache.find("9999", second(1)));
  CHECK_FALSE(cache.find("1", second(1)));
  cache.put("large", std::string(200'000, 'x'), second(0), seconds(100));
  CHECK_FALSE(cache.find("large", second(1)));
  CHECK(cache.find("9999", second(1)));
}

TEST_CASE("cached replies rotate, are rarely rebuilt, and are dropped when the zone changes") {
  ReplyCache replies;
  int made = 0;
  const auto ask = [&](const std::string& question, Instant now) {
    if (const std::string* const ready = replies.find(question, now)) return *ready;
    const std::string reply = std::to_string(++made);
    replies.add(question, reply, second(5));
    return reply;
  };
  std::map<std::string, int> given;
  for (int i = 0; i < 15'000; ++i) ++given[ask("a", second(0))];
  CHECK(made < 1'100);
  for (const auto& [reply, times] : given) CHECK(times < 40);  // none is preferred
  replies.forget();
  const int before = made;
  CHECK(ask("a", second(0)) == std::to_string(before + 1));
  for (int i = 0; i < 100; ++i) CHECK(std::stoi(ask("a", second(0))) > before);
  const int late = made;
  CHECK(std::stoi(ask("a", second(5))) > late);
}

TEST_CASE("the reply cache is bounded") {
  ReplyCache replies;
  const std::string reply(1000, 'x');
  for (int i = 0; i < 100'000; ++i) replies.add(std::to_string(i), reply, second(5));
  CHECK(replies.bytes() > 1'000'000);
  CHECK(replies.bytes() < 20'000'000);
}
