#include "conclave/net/lookups.hpp"

#include <netdb.h>

#include <atomic>
#include <condition_variable>
#include <cstring>
#include <mutex>
#include <optional>

#include "conclave/test/catch.hpp"

using namespace conclave;
using net::Lookups;

namespace {

/// The name servers of this program.
struct Names {
  std::mutex mutex;
  std::condition_variable changed;
  bool answering = true;  ///< else names wait that end in .silent
  int asked = 0;
  int waiting = 0;

  void set_answering(bool value) {
    const std::lock_guard lock(mutex);
    answering = value;
    changed.notify_all();
  }
  void await_waiting(int count) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return waiting == count; });
  }
};
Names& names() {
  static auto* const made = new Names;  // threads may ask until the program has ended
  return *made;
}

bool ends_in_silence(const std::string& name) { return name.ends_with(".silent"); }

}  // namespace

/// In place of the system's: every name is 127.0.0.9, but for missing.test.
extern "C" int getaddrinfo(const char* node, const char*, const addrinfo*, addrinfo** found) {
  Names& all = names();
  std::unique_lock lock(all.mutex);
  ++all.asked;
  ++all.waiting;
  all.changed.notify_all();
  all.changed.wait(lock, [&] { return all.answering || !ends_in_silence(node); });
  --all.waiting;
  all.changed.notify_all();
  if (std::strcmp(node, "missing.test") == 0) return EAI_NONAME;
  auto* address = new sockaddr_in{};
  address->sin_family = AF_INET;
  address->sin_addr.s_addr = htonl(0x7f000009);
  *found = new addrinfo{};
  (*found)->ai_family = AF_INET;
  (*found)->ai_addr = reinterpret_cast<sockaddr*>(address);
  (*found)->ai_addrlen = sizeof *address;
  return 0;
}
extern "C" void freeaddrinfo(addrinfo* found) noexcept {
  delete reinterpret_cast<sockaddr_in*>(found->ai_addr);
  delete found;
}

namespace {

/// What a lookup told, as text; empty while it has not.
Lookups::Done into(std::string& told) {
  return [&told](const Result<Lookups::Endpoints>& found) {
    REQUIRE(told.empty());
    if (!found) {
      told = found.error().message();
      return;
    }
    for (const auto& endpoint : *found) told += endpoint.address().to_string() + ":" + std::to_string(endpoint.port()) + " ";
  };
}

struct Silence {
  Silence() { names().set_answering(false); }
  ~Silence() {
    names().set_answering(true);
    names().await_waiting(0);  // else the next silence would hold them again
  }
};

}  // namespace

TEST_CASE("a name whose servers do not answer delays neither other names nor the end") {
  const Silence silence;
  std::string silent;
  std::string known;
  std::string literal;
  std::string missing;
  {
    asio::io_context io;
    Lookups lookups(io);
    lookups.find("a.silent", 1, into(silent));
    lookups.find("known.test", 2, into(known));
    lookups.find("::1", 3, into(literal));
    lookups.find("missing.test", 4, into(missing));
    while (known.empty() || literal.empty() || missing.empty()) io.run_one();
  }
  CHECK(silent.empty());
  CHECK(known == "127.0.0.9:2 ");
  CHECK(literal == "::1:3 ");
  CHECK(missing == "not sent: Name or service not known");
}

TEST_CASE("literal addresses are not looked up") {
  asio::io_context io;
  Lookups lookups(io);
  const int before = names().asked;
  std::string four;
  std::string six;
  lookups.find("127.0.0.1", 1, into(four));
  lookups.find("fe80::1%1", 1, into(six));
  CHECK(four.empty());  // later, never from within
  io.run();
  CHECK(four == "127.0.0.1:1 ");
  CHECK_FALSE(six.empty());
  CHECK(names().asked == before);
}

TEST_CASE("concurrent requests for a name share one lookup") {
  asio::io_context io;
  Lookups lookups(io);
  const int before = names().asked;
  std::string first;
  std::string second;
  std::string forgotten;
  {
    const Silence silence;
    lookups.find("shared.silent", 1, into(first));
    names().await_waiting(1);
    const auto ticket = lookups.find("shared.silent", 2, into(forgotten));
    lookups.find("shared.silent", 3, into(second));
    lookups.forget(ticket);
  }
  io.run();
  CHECK(first == "127.0.0.9:1 ");
  CHECK(second == "127.0.0.9:3 ");
  CHECK(forgotten.empty());
  CHECK(names().asked == before + 1);
}

TEST_CASE("an abandoned slow lookup delays no caller, and its result serves the next one") {
  asio::io_context io;
  Lookups lookups(io);
  const int before = names().asked;
  std::string forgotten;
  {
    const Silence silence;
    const auto ticket = lookups.find("slow.silent", 1, into(forgotten));
    names().await_waiting(1);
    lookups.forget(ticket);
    io.run();  // ends: there is nothing to do
  }
  names().await_waiting(0);
  io.restart();
  io.poll();
  std::string next;
  lookups.find("slow.silent", 2, into(next));
  io.restart();
  io.run();
  CHECK(next == "127.0.0.9:2 ");
  CHECK(forgotten.empty());
  CHECK(names().asked == before + 1);
}
