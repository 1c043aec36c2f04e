// What the library promises to the process that it lives in.
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <fstream>
#include <set>

#include "conclave/recipes/cached_view.hpp"
#include "conclave/recipes/discovery.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/registration.hpp"
#include "conclave/signal_stop.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "members.hpp"

namespace conclave::test {

using namespace recipes;

TEST_CASE("a forked child has no stale answer, and runs no stop callback of its parent") {
  Members members;
  must(members.client.put("v/key", "value"));
  CachedView view(members.client, "v/");
  Registration registration(members.client, "s", {.address = "here", .port = 1});
  Discovery discovery(members.client, "s");
  must(view.ready({30s}));
  must(registration.ready({30s}));
  must(discovery.sync({30s}));
  const Hold hold = must(Mutex(members.client, "a").lock());
  const std::stop_token token = hold.stop_token();
  bool was_called = false;
  const std::stop_callback on_stop(token, [&] { was_called = true; });
  const auto view_answers = [&] {
    try {
      return view.get("v/key").has_value();
    } catch (const ViewError&) {
      return false;
    }
  };
  const auto stale_answers = [&] {
    int bits = 0;
    for (const bool is_stale : {view_answers(), view.age().has_value(), discovery.pick().has_value(), hold.is_held(),
                                registration.state() == RegistrationState::registered, !token.stop_requested(), was_called})
      bits = 2 * bits + (is_stale ? 1 : 0);
    return bits;
  };
  const pid_t child = ::fork();
  if (child == 0) ::_exit(stale_answers());
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(stale_answers() == 0b1111110);
}

TEST_CASE("open() without a free descriptor is an error") {
#ifdef __SANITIZE_ADDRESS__
  WARN("skipped: the sanitizer needs free descriptors itself to check an object's type");
#else
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit none{0, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
  const auto client = Client::open({.endpoints = {"127.0.0.1:1"}});
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(code_of(client) == name_of(Errc::io_error));
#endif
}

TEST_CASE("a key that is put with the session after idleness goes with the client") {
  Members members;
  std::optional<Client> client = members.another();
  must(client->put("first", ""));
  const auto leases = [&] { return must(members.client.lease_list()).leases.size(); };
  const std::size_t before = leases();
  REQUIRE(await(5min, [&] { return leases() == 0; }));  // the idle sessions end after two minutes
  REQUIRE(before != 0);
  must(client->put("ephemeral", "", {.lease = client->session()}));
  CHECK_FALSE(must(client->get("ephemeral")).kv.value().lease.is_zero());
  client.reset();
  CHECK(await(30s, [&] { return members.count("ephemeral") == 0; }));
}

TEST_CASE("a signal handler can stop a wait") {
  static SignalStop* current = nullptr;
  Members members;
  const Hold held = must(Mutex(members.client, "a").lock());
  for (int round = 0; round < 3; ++round) {  // the thread that passes requests on ends and starts again
    SignalStop stop;
    current = &stop;
    const auto before = std::signal(SIGUSR1, [](int) { current->request(); });
    Later<Hold> waiting;
    Mutex(members.client, "a").lock(waiting.callback(), {.stop = stop.token()});
    CHECK_FALSE(stop.is_requested());
    std::raise(SIGUSR1);
    std::signal(SIGUSR1, before);
    CHECK(code_of(waiting.get()) == name_of(called_off));
    CHECK(stop.token().stop_requested());
  }
}

TEST_CASE("CONCLAVE_CONNECTION counts only if no endpoints are given") {
  Members members;
  const ScratchDir folder;
  const std::string path = folder.path() / "connection.toml";
  std::ofstream(path) << "endpoints = \"" << members.cluster.endpoints().front() << "\"\n";
  ::setenv("CONCLAVE_CONNECTION", path.c_str(), 1);
  auto by_variable = Client::open({.request_timeout = 30s});
  ::setenv("CONCLAVE_CONNECTION", (path + ".missing").c_str(), 1);
  const auto missing = Client::open();
  auto by_endpoints = members.cluster.client({.request_timeout = 30s});
  ::unsetenv("CONCLAVE_CONNECTION");
  must(must(std::move(by_variable)).put("a", ""));
  must(must(std::move(by_endpoints)).put("b", ""));
  REQUIRE_FALSE(missing);
  CHECK(missing.error().context.starts_with("CONCLAVE_CONNECTION: cannot read"));
  CHECK(ClientOptions().endpoints == std::vector<std::string>{"127.0.0.1:7400"});
}

TEST_CASE("a registration that is refused says so, until it succeeds") {
  Members members;
  std::atomic<int> warnings = 0;
  Client client = members.another({.on_news = [&](const ConnectionEvent& event) {
    if (event.why.find("refuses to register") != std::string::npos) ++warnings;
  }});
  Registration registration(client, "s", {.address = "here", .port = 1, .meta = {{"large", std::string(3'000'000, 'x')}}});
  REQUIRE(await(30s, [&] { return registration.refusal() && warnings == 1; }));
  CHECK(registration.refusal().value().code == Errc::too_large);
  registration.update({.address = "here", .port = 1});
  CHECK(await(30s, [&] { return registration.state() == RegistrationState::registered; }));
  CHECK_FALSE(registration.refusal());
  CHECK(warnings == 1);
}

TEST_CASE("programs begin their picks at different instances, and then take all in turn") {
  Members members;
  std::vector<Registration> instances;
  for (const char* id : {"a", "b", "c", "d"}) {
    instances.emplace_back(members.client, "s", ServiceInstance{.id = id, .address = "here", .port = 1});
    must(instances.back().ready({30s}));
  }
  std::set<std::string> firsts;
  for (int program = 0; program < 100; ++program) {
    Discovery discovery(members.client, "s");
    must(discovery.ready({30s}));
    std::set<std::string> round{*firsts.insert(discovery.pick().value().id).first};
    for (int pick = 1; pick < 4; ++pick) round.insert(discovery.pick().value().id);
    REQUIRE(round.size() == 4);
  }
  CHECK(firsts.size() == 4);
}

}  // namespace conclave::test
