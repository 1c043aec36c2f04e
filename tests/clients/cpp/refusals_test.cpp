#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "conclave/client.hpp"
#include "conclave/test/catch.hpp"

// What the client refuses by itself. No server is needed: nobody listens where these clients connect to.
using namespace conclave;
using std::chrono::seconds;

namespace {
bool is_child = false;
}  // namespace

#ifdef __SANITIZE_ADDRESS__
/// A forked child lacks the parent's other threads, so what only they refer to would count as leaked.
extern "C" int __lsan_is_turned_off() { return is_child ? 1 : 0; }
#endif

namespace {

ClientOptions to_nobody() {
  ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  options.request_timeout = seconds(60);
  return options;
}

Client open_to_nobody() {
  auto client = Client::open(to_nobody());
  REQUIRE(client.has_value());
  return std::move(*client);
}

template <class T>
std::string text_of(const Result<T>& result) {
  return result ? "ok" : result.error().message();
}

std::string why_not(const std::string& endpoint) {
  ClientOptions options;
  options.endpoints = {endpoint};
  return text_of(Client::open(options));
}

/// Runs `body` in a forked child, which then ends as a program does; what it returned, or -1 if it did not end.
template <class Body>
int in_child(Body body) {
  std::fflush(nullptr);
  const pid_t child = fork();
  is_child = child == 0;
  if (is_child) std::exit(body());
  const auto until = std::chrono::steady_clock::now() + seconds(20);
  int status = 0;
  while (waitpid(child, &status, WNOHANG) == 0) {
    if (std::chrono::steady_clock::now() > until) {
      kill(child, SIGKILL);
      waitpid(child, &status, 0);
      return -1;
    }
    std::this_thread::yield();
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

bool is_refused(const Error& error) {
  return error.code == Errc::shutting_down && error.context.find("forked") != std::string::npos;
}
template <class T>
bool is_refused(const Result<T>& result) {
  return !result && is_refused(result.error());
}

/// Goes when the program ends, in the child too.
std::optional<Client> global;

}  // namespace

TEST_CASE("an endpoint that is a URL or no host is refused with the right form") {
  CHECK(why_not("http://127.0.0.1:7400") ==
        "invalid argument: endpoint 'http://127.0.0.1:7400' is a URL and not HOST:PORT: write 127.0.0.1:7400");
  CHECK(why_not("https://[::1]:7400/v3") ==
        "invalid argument: endpoint 'https://[::1]:7400/v3' is a URL and not HOST:PORT: write [::1]:7400");
  CHECK(why_not("http://localhost") == "invalid argument: endpoint 'http://localhost' is a URL and not HOST:PORT");
  for (const char* endpoint :
       {"127.0.0.1:7400/", "a b:7400", "user@host:7400", "127.0.0.1", ":7400", "host:", "host:0", "host:65536", "[::1]"})
    CHECK(why_not(endpoint).starts_with("invalid argument: endpoint '" + std::string(endpoint) + "' is not HOST:PORT"));
  for (const char* endpoint : {"localhost:1", "127.0.0.1:65535", "[::1]:1", "::1:1", "[fe80::1%lo]:1", "my_host-1.example:1"})
    CHECK(why_not(endpoint) == "ok");
}

TEST_CASE("a client reports once that no endpoint can be reached, and why") {
  auto options = to_nobody();
  std::promise<ConnectionEvent> promise;
  options.on_news = [&](const ConnectionEvent& news) { promise.set_value(news); };  // a second one would throw
  const auto client = Client::open(options);
  REQUIRE(client.has_value());
  const ConnectionEvent news = promise.get_future().get();
  CHECK(news.kind == ConnectionEvent::Kind::unreachable);
  CHECK(news.why.find("cannot connect to 127.0.0.1:1: Connection refused") != std::string::npos);
}

TEST_CASE("a blocking call in a callback is refused at once") {
  Client client = open_to_nobody();
  std::promise<std::vector<std::string>> promise;
  client.execute(Ask{Ask::Status{}}, std::chrono::milliseconds(0), [&](const Result<Reply>&) {
    promise.set_value(
        {text_of(client.get("a")), text_of(client.put("a", "1")), text_of(client.lease(seconds(5))), text_of(client.members())});
  });
  for (const std::string& text : promise.get_future().get())
    CHECK(text == "invalid argument: cannot make a blocking call from a callback of the client; use the asynchronous form");
}

TEST_CASE("in a forked child every call on the parent's client fails at once, and exit() ends") {
  global = open_to_nobody();
  Client local = open_to_nobody();
  const int failed = in_child([&] {
    int wrong = 0;
    for (Client* client : {&*global, &local}) {
      wrong += !is_refused(client->put("a", "1"));
      wrong += !is_refused(client->lease(seconds(5)));
      wrong += !is_refused(client->submit(Ask{Ask::Status{}}).get());
      bool ended = false;
      const Watch watch = client->watch({}, [&](const WatchNotice& notice) {
        const auto* end = std::get_if<WatchEnded>(&notice);
        ended = end != nullptr && is_refused(end->reason);
      });
      wrong += !ended;
    }
    const Client gone = std::move(local);
    return wrong;
  });
  CHECK(failed == 0);
  // The parent's goes on: it still tries.
  CHECK(text_of(global->get("a", {}, {std::chrono::milliseconds(1)})).starts_with("not sent"));
  global.reset();
}

#ifndef __SANITIZE_THREAD__  // which ends a process that starts a thread after it forked with several
TEST_CASE("a forked child may open a client of its own, also when a callback made it") {
  if (std::getenv("CONCLAVE_TEST_EMULATED") != nullptr) {
    std::puts("skipped: a client in a forked child, because QEMU 7.2 aborts when such a child starts a thread");
    return;
  }
  Client parent = open_to_nobody();
  const auto own = [] {
    Client client = open_to_nobody();
    return text_of(client.get("a", {}, {std::chrono::milliseconds(1)})).starts_with("not sent") ? 0 : 1;
  };
  CHECK(in_child(own) == 0);
  std::promise<int> promise;
  parent.execute(Ask{Ask::Status{}}, std::chrono::milliseconds(0), [&](const Result<Reply>&) {
    promise.set_value(in_child([&] { return own() + (is_refused(parent.get("a")) ? 0 : 2); }));
  });
  CHECK(promise.get_future().get() == 0);
}
#endif

TEST_CASE("clients on a shared thread may be left behind in a child, too") {
  auto options = to_nobody();
  static std::shared_ptr<IoThread> shared;
  shared = IoThread::start();
  options.io = shared;
  auto client = Client::open(options);
  REQUIRE(client.has_value());
  CHECK(in_child([&] {
          const Client gone = std::move(*client);
          shared.reset();
          return is_refused(const_cast<Client&>(gone).get("a")) ? 0 : 1;
        }) == 0);
  client = Client::open(to_nobody());
  shared.reset();
}
