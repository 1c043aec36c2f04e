#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>
#include <sstream>
#include <string_view>
#include <thread>

#include "cluster.hpp"
#include "rounds.hpp"

/// Every request there is, from a byte to the limits, through every member of a healthy cluster whose machine has other work, too.
/// Each error is one too many.
namespace {

using namespace conclave;
using namespace conclave::test;

constexpr std::string_view usage =
    "usage: every_request [--requests N] [--workers N] [--busy N] [--timeout SECONDS] [--endpoints HOST:PORT,...]\n"
    "Asks N times (300) for each verb and prints what went wrong; exits with 1 if anything did.\n"
    "--workers clients (6) ask at the same time, while --busy threads (2) keep processors at work. A request may take SECONDS "
    "(5).\n"
    "Without endpoints, one for each member, it starts three members and ends them.\n";

struct Options {
  Plan plan;
  std::size_t busy = 2;
};

std::vector<std::string> split(const std::string& list) {
  std::vector<std::string> parts;
  std::istringstream in(list);
  for (std::string part; std::getline(in, part, ',');) parts.push_back(part);
  return parts;
}

std::optional<Options> parse(int argc, char** argv) {
  Options options;
  for (int i = 1; i + 1 < argc; i += 2) {
    const std::string_view word = argv[i];
    const std::size_t number = std::strtoull(argv[i + 1], nullptr, 10);
    if (word == "--endpoints")
      options.plan.endpoints = split(argv[i + 1]);
    else if (word == "--requests")
      options.plan.rounds = number;
    else if (word == "--workers")
      options.plan.workers = number;
    else if (word == "--busy")
      options.busy = number;
    else if (word == "--timeout")
      options.plan.timeout = std::chrono::seconds(number);
    else
      return std::nullopt;
  }
  if (argc % 2 == 0 || options.plan.workers == 0) return std::nullopt;
  return options;
}

/// Threads that take all the time they are given, until the end of its life.
class Busy {
 public:
  explicit Busy(std::size_t threads) {
    for (std::size_t i = 0; i < threads; ++i)
      threads_.emplace_back([this] {
        while (!ended_.load(std::memory_order_relaxed)) {
        }
      });
  }
  ~Busy() {
    ended_ = true;
    for (auto& thread : threads_) thread.join();
  }
  Busy(const Busy&) = delete;
  Busy& operator=(const Busy&) = delete;

 private:
  std::atomic<bool> ended_ = false;
  std::vector<std::thread> threads_;
};

Revision compacted_in(const Plan& plan) {
  ClientOptions options;
  options.endpoints = plan.endpoints;
  auto client = Client::open(std::move(options));
  if (!client) return {};
  const auto status = client->status();
  return status ? status->compacted : Revision();
}

void ask_everything(const Plan& plan, Tally& tally) {
  Compactor compactor(plan.workers, compacted_in(plan));
  std::atomic<std::size_t> next = 0;
  std::vector<std::thread> workers;
  for (std::size_t worker = 0; worker < plan.workers; ++worker) {
    workers.emplace_back([&, worker] {
      Rounds rounds(plan, worker, compactor, tally);
      for (std::size_t round = next++; round < plan.rounds; round = next++) rounds.run(round);
    });
  }
  for (auto& worker : workers) worker.join();
}

}  // namespace

int main(int argc, char** argv) {
  auto options = parse(argc, argv);
  if (!options) {
    std::fputs(usage.data(), stderr);
    return 2;
  }
  std::optional<Cluster> cluster;
  if (options->plan.endpoints.empty()) options->plan.endpoints = cluster.emplace(3).endpoint_list();
  Tally tally;
  {
    const Busy busy(options->busy);
    ask_everything(options->plan, tally);
  }
  std::fputs(tally.text().c_str(), stdout);
  return tally.errors() == 0 ? 0 : 1;
}
