// Parts that the members of a group share; here one member gets them all.   partitions ENDPOINT...
#include <conclave/client.hpp>
#include <conclave/recipes/partitions.hpp>
#include <cstdio>
#include <thread>

int main(int count, char** words) {
  auto client = conclave::Client::open({.endpoints = {words + 1, words + count}});
  if (!client) return 1;
  conclave::recipes::Partitions shards(*client, "indexer", {"a-h", "i-q", "r-z"});
  std::vector<std::jthread> workers;
  while (workers.size() < 3) {  // a real program goes on for as long as it runs
    auto part = shards.next();
    if (!part) return 1;
    std::printf("indexing %s\n", part->name().c_str());
    workers.emplace_back([&client, part = std::move(*part)]() mutable {
      const conclave::recipes::Part mine = std::move(part);  // the next owner gets it when this function returns
      while (!mine.stop_token().stop_requested())
        (void)client->put("index/" + mine.name(), "progress", {}, {.guards = {mine.guard()}, .stop = mine.stop_token()});
    });
  }
  return shards.leave() ? 0 : 1;
}
