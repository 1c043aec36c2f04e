// Work that only the leader does, and that is stopped when it loses the lead.   leader_loop ENDPOINT...
#include <conclave/client.hpp>
#include <conclave/recipes/election.hpp>
#include <cstdio>

int main(int count, char** words) {
  auto client = conclave::Client::open({.endpoints = {words + 1, words + count}});
  if (!client) return 1;
  conclave::recipes::Election election(*client, "reports");
  int reports = 0;
  // After a loss the loop campaigns again. It ends when the work returns by itself.
  const auto done = election.run([&](const std::stop_token& stop, const conclave::Guard& guard) {
    while (reports < 3 && !stop.stop_requested())
      if (client->put("reports/" + std::to_string(reports), "done", {}, {.guards = {guard}, .stop = stop})) ++reports;
  });
  std::printf("%d reports written as the leader\n", reports);
  return done ? 0 : 1;
}
