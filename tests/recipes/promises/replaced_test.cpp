#include <atomic>
#include <filesystem>
#include <fstream>

#include "conclave/recipes/cached_view.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

TEST_CASE("a replaced cluster ends waits with wrong_cluster, unless the client follows it") {
  const bool follows = GENERATE(false, true);
  Cluster cluster(1);
  std::atomic<int> replaced = 0, view_errors = 0;
  Client client =
      must(Client::open({.endpoints = cluster.endpoint_list(),
                         .on_news = [&](const ClientNews& news) { replaced += news.kind == ClientNews::Kind::replaced; },
                         .follow_restore = follows}));
  must(client.put("config/old", "1"));
  Election election(client, "a", {.ttl = 1h});
  Leadership leader = must(election.campaign("first"));
  WorkQueue queue(client, "a", {.ttl = 1h});
  CachedView view(client, "config/", {.on_error = [&](const Error& error) { view_errors += error.code == Errc::wrong_cluster; }});
  must(view.ready());
  Later<Leadership> standby;
  Later<WorkItem> item;
  election.campaign("second", standby.callback());
  queue.take({}, item.callback());
  REQUIRE(await(20s, [&] { return must(client.range({Keys::prefix("/conclave/")})).count == 4; }));

  cluster.kill(0);
  std::filesystem::remove_all(cluster.directory() / "n1");
  cluster.start(0);
  must(leader.wait_lost({30s}));
  CHECK(await(20s, [&] { return replaced == 1; }));
  if (!follows) {
    CHECK(code_of(standby.get()) == "wrong cluster");
    CHECK(code_of(item.get()) == "wrong cluster");
    CHECK(code_of(client.get("a")) == "wrong cluster");
    CHECK(code_of(election.run([](auto, auto) { FAIL("it leads"); })) == "wrong cluster");
    CHECK(await(20s, [&] { return view_errors == 1; }));
    CHECK_THROWS_AS(view.snapshot(), ViewError);
    return;
  }
  must(queue.push("work", {}, {30s}));
  must(client.put("config/new", "1"));
  CHECK(must(standby.get()).is_leader());
  CHECK(must(item.get()).body() == "work");
  CHECK(await(20s, [&] { return view.get("config/new") && !view.get("config/old"); }));
}

TEST_CASE("a holder whose password was changed hears of the refused login, and of its loss") {
  Cluster cluster(1);
  const std::string file = cluster.directory() / "password";
  std::ofstream(file) << "first password\n";
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"user", "add", "root", "--password-file", file}, {"user", "grant", "root", "root"}, {"auth", "enable"}})
    REQUIRE(cluster.ctl(words).code == 0);
  std::atomic<int> refused = 0;
  Client client =
      must(Client::open({.endpoints = cluster.endpoint_list(),
                         .on_news = [&](const ClientNews& news) { refused += news.kind == ClientNews::Kind::login_refused; },
                         .user = "root",
                         .password = "first password"}));
  Leadership leader = must(Election(client, "a", {.ttl = 4s}).campaign("me", {30s}));
  std::ofstream(file + "2") << "second password\n";
  REQUIRE(
      cluster.ctl({"--user", "root", "--password-file", file, "user", "password", "root", "--password-file", file + "2"}).code ==
      0);
  must(leader.wait_lost({30s}));
  CHECK(await(20s, [&] { return refused == 1; }));
}

}  // namespace conclave::test
