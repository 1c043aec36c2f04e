#include <chrono>

#include "cluster.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/registration.hpp"
#include "conclave/recipes/semaphore.hpp"
#include "conclave/recipes/work_queue.hpp"
#include "conclave/test/catch.hpp"

/// Waits that end because of the servers, not because somebody has the thing.
using namespace conclave;
using namespace conclave::test;
using namespace std::chrono_literals;

namespace {

/// Puts under `fill/` until not a byte more is taken.
void fill_up(Client& client) {
  int number = 0;
  for (const std::size_t bytes : std::vector<std::size_t>{600'000, 60'000, 6'000, 600, 60, 1})
    for (int tries = 0; tries < 20; ++tries) {
      const auto put = client.put("fill/" + std::to_string(number++), std::string(bytes, 'x'));
      if (put) continue;
      REQUIRE(put.error().code == Errc::no_space);
      break;
    }
}

}  // namespace

TEST_CASE("without disk space every acquisition but a take fails at once with no_space") {
  Cluster cluster(1, {"--quota-bytes", "1MiB"});
  Client client = cluster.client();
  fill_up(client);
  recipes::Mutex mutex(client, "m");
  CHECK(mutex.lock().error().code == Errc::no_space);
  CHECK(mutex.lock({.timeout = 60s}).error().code == Errc::no_space);
  CHECK(mutex.try_lock().error().code == Errc::no_space);
  recipes::Semaphore semaphore(client, "s", {.slots = 2});
  CHECK(semaphore.acquire(1).error().code == Errc::no_space);
  recipes::Election election(client, "e");
  CHECK(election.campaign("me").error().code == Errc::no_space);
  recipes::WorkQueue queue(client, "q");
  CHECK(queue.push("item").error().code == Errc::no_space);
  CHECK(queue.take({}, {.timeout = 200ms}).error().code == recipes::timed_out);  // it waits in the reserve
  recipes::Registration registration(client, "svc", {.address = "127.0.0.1", .port = 1});
  CHECK(registration.ready().error().code == Errc::no_space);
  REQUIRE(client.erase(Keys::prefix("fill/")));
  CHECK(registration.ready({.timeout = 60s}));  // it was tried on
  CHECK_NOTHROW(mutex.lock({.timeout = 60s}).value());
}

TEST_CASE("a wait that ends while no server is reachable does not report the lock as held") {
  Cluster cluster(1);
  Client client = cluster.client();
  cluster.kill(0);
  recipes::Mutex mutex(client, "m");
  const auto lock = mutex.lock({.timeout = 500ms});
  REQUIRE_FALSE(lock);
  CHECK(lock.error().code == recipes::unanswered);
  CHECK(lock.error().certainty() == Certainty::definite);
  recipes::Mutex other(client, "n");
  CHECK(other.try_lock({.timeout = 500ms}).error().code == recipes::unanswered);
}
