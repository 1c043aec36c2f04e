// served_worker ENDPOINTS ROUNDS: the native C++ process of languages_test.py.
#include <iostream>
#include <sstream>

#include "conclave/client.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/semaphore.hpp"
#include "conclave/recipes/work_queue.hpp"

namespace {

template <class T>
T must(conclave::Result<T> result) {
  if (!result) {
    std::cerr << result.error().message() << '\n';
    std::_Exit(1);
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace

int main(int, char** argv) {
  using namespace conclave;
  constexpr std::chrono::seconds ttl(120);
  ClientOptions options;
  options.endpoints.clear();
  std::istringstream endpoints(argv[1]);
  for (std::string endpoint; std::getline(endpoints, endpoint, ',');) options.endpoints.push_back(endpoint);
  options.request_timeout = ttl / 2;
  Client client = must(Client::open(options));
  recipes::Semaphore slots(client, "slots", {.slots = 2, .ttl = ttl});
  recipes::Mutex counter(client, "counter", {.ttl = ttl});
  recipes::WorkQueue queue(client, "work", {.ttl = ttl});
  std::cout << std::unitbuf;
  for (int round = 0; round < std::stoi(argv[2]); ++round) {
    {
      const auto slot = must(slots.acquire());
      std::cout << "in\n";
      const auto held = must(counter.lock());
      const int count = std::stoi(must(client.range({.keys = Keys::one("count")})).kvs.at(0).value);
      must(client.submit(Write{PutOp{"count", std::to_string(count + 1)}, {held.guard()}}).get());
      std::cout << "out\n";
    }
    must(queue.push("c++-" + std::to_string(round)));
    auto item = must(queue.take());
    const std::string line = "done " + item.body() + "\n";
    must(item.acknowledge());
    std::cout << line;
  }
}
