#include "conclave/recipes/partitions.hpp"

#include <algorithm>
#include <list>
#include <map>
#include <thread>

#include "members.hpp"

namespace conclave::test {
namespace {

using namespace recipes;

/// A member that keeps each part until it is told to stop.
struct Sharer {
  Sharer(Members& members, const std::vector<std::string>& parts)
      : client(members.another()), group(client, "a", parts, {.ttl = 1h, .release_timeout = 1h}) {}
  void step() {
    std::erase_if(owned, [](const Part& part) { return part.stop_token().stop_requested(); });
    for (auto part = group.next({0ms}); part; part = group.next({0ms})) owned.push_back(std::move(*part));
  }

  Client client;
  Partitions group;
  std::list<Part> owned;
};

/// The token of each part, once all are shared evenly.
std::map<std::string, Revision> settle(std::list<Sharer>& sharers, std::size_t parts) {
  std::map<std::string, Revision> tokens;
  REQUIRE(await(120s, [&] {
    tokens.clear();
    bool is_even = true;
    for (Sharer& sharer : sharers) {
      sharer.step();
      is_even = is_even && sharer.owned.size() - parts / sharers.size() <= (parts % sharers.size() == 0 ? 0U : 1U);
      for (const Part& part : sharer.owned) tokens[part.name()] = part.token();
    }
    return is_even && tokens.size() == parts;
  }));
  return tokens;
}

std::ptrdiff_t moves(const std::map<std::string, Revision>& before, const std::map<std::string, Revision>& after) {
  return std::ranges::count_if(before, [&](const auto& part) { return after.at(part.first) != part.second; });
}

}  // namespace

TEST_CASE("with 1,000 parts and 20 members, a 21st moves 47 parts, and as many move when it leaves") {
  Members members;
  std::vector<std::string> parts;
  for (int part = 0; part < 1000; ++part) parts.push_back("shard/" + std::to_string(part));
  std::list<Sharer> sharers;
  for (int member = 0; member < 20; ++member) sharers.emplace_back(members, parts);
  const auto twenty = settle(sharers, parts.size());
  std::ranges::reverse(parts);
  sharers.emplace_back(members, parts);
  const auto with_one_more = settle(sharers, parts.size());
  CHECK(moves(twenty, with_one_more) == 47);
  CHECK(must(Partitions(members.client, "a", {}).status()).back().parts.size() == 47);
  sharers.pop_back();
  CHECK(moves(with_one_more, settle(sharers, parts.size())) == 47);
}

TEST_CASE("a part moves only after its owner let go of it or ran out of time, and the old guard fails then") {
  Members members;
  const bool lets_go = GENERATE(true, false);
  Client other = members.another();
  Partitions first(members.client, "a", {"x", "y"}, {.release_timeout = lets_go ? 1h : 200ms}), second(other, "a", {"y", "x"});
  std::list<Part> parts;
  for (int i = 0; i < 2; ++i) parts.push_back(must(first.next({20s})));
  Later<Part> moved;
  second.next(moved.callback());
  const auto is_asked = [](const Part& part) { return part.stop_token().stop_requested(); };
  REQUIRE(await(20s, [&] { return std::ranges::count_if(parts, is_asked) == 1; }));
  const auto asked = std::ranges::find_if(parts, is_asked);
  must(asked->wait_stop());
  const Guard old = asked->guard();
  if (lets_go) {
    must(members.client.put("data", "1", {}, {.guards = {old}}));
    CHECK_FALSE(moved.is_done());
    parts.erase(asked);
  }
  const Part taken = must(moved.get());
  CHECK(taken.token() > old.create_revision);
  if (!lets_go) CHECK_FALSE(asked->is_held());
  CHECK(code_of(members.client.put("data", "2", {}, {.guards = {old}})) == "fenced");
}

TEST_CASE("a member with another list is refused until the others have left; one that is evicted joins again") {
  Members members;
  Partitions old(members.client, "a", {"x"}), fresh(members.client, "a", {"x", "y"});
  std::optional<Part> part = must(old.next({20s}));
  CHECK(code_of(fresh.next({20s})) == "invalid argument");
  if (GENERATE(true, false))
    must(members.cluster.expire_lease(part->guard().lease));
  else
    must(members.client.erase(Keys::one(part->guard().key)));
  must(part->wait_stop({20s}));
  CHECK_FALSE(part->is_held());
  part.reset();
  must(old.leave({20s}));
  CHECK(await(20s, [&] { return code_of(fresh.next({1s})) == "ok"; }));
  must(members.client.erase(Keys::prefix("/conclave/partition/a//member/")));
  CHECK(await(20s, [&] { return members.count("/conclave/partition/a//member/") == 1; }));
  CHECK(code_of(Partitions(members.client, "b", {"x", "x"}).next()) == "invalid argument");
}

}  // namespace conclave::test
