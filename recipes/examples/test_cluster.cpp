// A test with real members of its own. It needs conclaved in PATH, or its path in CONCLAVED.   test_cluster
#include <conclave/recipes/mutex.hpp>
#include <conclave/testing/cluster.hpp>
#include <cstdio>

using namespace std::chrono_literals;

int main() {
  auto cluster = conclave::testing::Cluster::start({.members = 3});
  if (!cluster) return std::fprintf(stderr, "%s\n", cluster.error().message().c_str()), 1;
  auto client = cluster->client({.request_timeout = 30s});
  if (!client) return 1;
  auto lock = conclave::recipes::Mutex(*client, "printer", {.ttl = 60s}).lock();
  if (!lock || !cluster->kill_leader()) return 1;
  std::printf("with a new leader: %s\n", client->put("job", "1", {}, {.guards = {lock->guard()}}) ? "still held" : "lost");
  if (!cluster->expire_lease(lock->guard().lease)) return 1;
  std::printf("without the lease: %s\n", lock->wait_lost({30s}) ? "lost" : "still held");
}
