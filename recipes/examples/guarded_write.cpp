// Takes a lock and writes under its guard.   guarded_write ENDPOINT...
#include <conclave/client.hpp>
#include <conclave/recipes/mutex.hpp>
#include <cstdio>
#include <string>
#include <vector>

using namespace std::chrono_literals;

int main(int count, char** words) {
  const std::vector<std::string> endpoints(words + 1, words + count);

  auto client = conclave::Client::open({.endpoints = endpoints});
  if (!client) return 1;
  auto lock = conclave::recipes::Mutex(*client, "report").lock({.timeout = 10s});
  if (!lock) return 1;
  auto written = client->put("report/state", "done", {}, {.guards = {lock->guard()}});

  if (!written) {
    std::fprintf(stderr, "%s\n", written.error().message().c_str());
    return 1;
  }
  std::puts("written under the lock");
}  // the lock is released here
