#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>

#include "conclave/recipes/work_queue.hpp"
#include "conclave/testing/cluster.hpp"

/// The processor time of three members for pushing, taking and acknowledging items, one by one and in batches of 100.
namespace {

using namespace conclave;

constexpr std::size_t batch_items = 100;

template <class T>
T must(Result<T> result) {
  if (!result) {
    std::fprintf(stderr, "%s\n", result.error().message().c_str());
    std::exit(1);
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

/// Of all children of this process, which are the members.
double member_seconds() {
  double sum = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream children(task.path() / "children");
    clockid_t clock{};
    timespec time{};
    for (pid_t pid = 0; children >> pid;)
      if (clock_getcpuclockid(pid, &clock) == 0 && clock_gettime(clock, &time) == 0)
        sum += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
  }
  return sum;
}

void one_by_one(recipes::WorkQueue& queue, const std::string& body) {
  for (std::size_t i = 0; i < batch_items; ++i) must(queue.push(body));
  for (std::size_t i = 0; i < batch_items; ++i) must(queue.take().value().acknowledge());
}

void in_a_batch(recipes::WorkQueue& queue, const std::string& body) {
  must(queue.push_batch(std::vector<recipes::NewItem>(batch_items, {body})));
  std::vector<recipes::WorkItem> items = must<std::vector<recipes::WorkItem>>(queue.take_batch(batch_items));
  if (items.size() != batch_items || !must(queue.acknowledge_batch(items)).empty()) std::exit(1);
}

}  // namespace

int main() {
  const auto began = std::chrono::steady_clock::now();
  testing::Cluster cluster = must(testing::Cluster::start({.members = 3}));
  std::printf("three members started in %.2f s\n", std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count());
  Client client = must(cluster.client());
  recipes::WorkQueue queue(client, "bench");
  const std::string body(256, 'x');
  constexpr int rounds = 30;
  double single = 0, batched = 0;
  for (int round = 0; round < rounds; ++round) {
    const double before = member_seconds();
    one_by_one(queue, body);
    const double between = member_seconds();
    in_a_batch(queue, body);
    single += between - before;
    batched += member_seconds() - between;
  }
  if (batched <= 0) return std::fputs("cannot read the processor time of the members from /proc\n", stderr), 1;
  std::printf("members' processor time for 100 items: %.1f ms one by one, %.1f ms in a batch; ratio %.3f (aim: at most 0.1)\n",
              single * 1000 / rounds, batched * 1000 / rounds, batched / single);
}
