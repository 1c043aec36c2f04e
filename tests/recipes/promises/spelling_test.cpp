#include <atomic>
#include <thread>

#include "conclave/recipes/cached_view.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/work_queue.hpp"
#include "members.hpp"

/// Ordinary code either does the right thing, or fails.
namespace conclave::test {

using namespace recipes;

namespace {

template <class T>
concept Testable = requires { static_cast<bool>(std::declval<T>()); } || requires { std::declval<T>().has_value(); };
template <class T>
concept Usable = requires { *std::declval<T>(); } || requires { std::declval<T>().operator->(); };

using Lock = decltype(std::declval<Mutex>().lock());
using Try = decltype(std::declval<Mutex>().try_lock());
static_assert(!Testable<Lock> && !Usable<Lock> && !Testable<Try> && !Usable<Try>, "a temporary releases at once");
static_assert(Testable<Lock&> && Usable<Lock&> && std::is_convertible_v<Lock, Result<Hold>>);
static_assert(!Testable<decltype(*std::declval<Try&>())> && !std::is_convertible_v<Try, Result<std::optional<Hold>>>,
              "code that tested the optional of a try");
static_assert(!Testable<decltype(std::declval<WorkQueue>().try_take())> &&
              !Testable<decltype(std::declval<Election>().campaign(""))>);

Errc refusal_of(const std::function<void()>& read) {
  try {
    read();
  } catch (const ViewError& unknown) {
    return unknown.error.code;
  }
  return Errc::internal;
}

}  // namespace

TEST_CASE_METHOD(Members, "a busy try is an error, and cannot be used") {
  Mutex mutex(client, "a");
  auto first = mutex.try_lock();
  REQUIRE(first);
  auto second = mutex.try_lock();
  CHECK(code_of(second) == name_of(busy));
  CHECK_THROWS(second->guard());
}

TEST_CASE_METHOD(Members, "a call that cannot check a guard refuses it") {
  const Hold lock = must(Mutex(client, "a").lock());
  const AccessChange add_role{AccessChange::RoleAdd{"readers"}};
  CHECK(code_of(client.access_change(add_role, {.guards = {lock.guard()}})) == "invalid argument");
  CHECK(code_of(client.member_add("other", "127.0.0.1:1", {.guards = {lock.guard()}})) == "invalid argument");
  CHECK(code_of(client.access_change(add_role)) == "ok");
}

TEST_CASE_METHOD(Members, "the leader loop returns the result of its work, and succeeds at a stop") {
  Election election(client, "a");
  CHECK(code_of(election.run([](const std::stop_token&, const Guard&) -> Result<void> { return fail(Errc::permission_denied); })) ==
        "permission denied");
  CHECK(code_of(election.run([](const std::stop_token&, const Guard&) {})) == "ok");
  std::stop_source stop;
  const auto interrupted = [&](const std::stop_token& token, const Guard&) -> Result<void> {
    stop.request_stop();
    REQUIRE(await(20s, [&] { return token.stop_requested(); }));
    return fail(called_off);
  };
  CHECK(code_of(election.run(interrupted, {.stop = stop.get_token()})) == "ok");
}

TEST_CASE_METHOD(Members, "the leader loop outlasts a full cluster") {
  must(client.access_change({AccessChange::QuotaSet{{.prefix = "/conclave/", .bytes = 1}}}));
  std::atomic<bool> was_full = false;
  Client candidate = another({.on_news = [&](const ClientNews& news) { was_full = was_full || news.why.contains("no space"); }});
  const std::jthread remover([&] {
    if (await(20s, [&] { return was_full.load(); }))
      static_cast<void>(client.access_change({AccessChange::QuotaRemove{"/conclave/"}}));
  });
  CHECK(code_of(Election(candidate, "a").run([](const std::stop_token&, const Guard&) {})) == "ok");
  CHECK(was_full);
}

TEST_CASE_METHOD(Members, "a view fails where it cannot know, and serves through an outage") {
  must(client.put("limits/a", "1"));
  CachedView view(client, "limits/");
  must(view.ready());
  CHECK_FALSE(view.get("limits/b"));
  CHECK(refusal_of([&] { static_cast<void>(view.get("a")); }) == Errc::invalid_argument);
  must(cluster.kill(0));
  CHECK(view.get("limits/a").value().value == "1");
  const CachedView late(client, "limits/");
  CHECK(refusal_of([&] { static_cast<void>(late.get("limits/a")); }) == Errc::invalid_argument);
  CHECK(refusal_of([&] { static_cast<void>(late.snapshot()); }) == Errc::invalid_argument);
  CHECK(refusal_of([&] { static_cast<void>(late.size()); }) == Errc::invalid_argument);
}

}  // namespace conclave::test
