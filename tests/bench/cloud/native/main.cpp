#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <latch>
#include <map>
#include <thread>

#include "conclave/client.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/work_queue.hpp"

/// Prints the milliseconds of each handover of a lock or of a queue item, one to a line. The working directory has the files ca.pem
/// and password. ../../etcdload/recipes.go does the same over gRPC.
namespace {

using namespace conclave;
using Timer = std::chrono::steady_clock;

struct Run {
  std::string endpoint, name;
  std::chrono::milliseconds length, pause;
};

[[noreturn]] void die(const std::string& why) {
  std::fprintf(stderr, "conclave-handover-bench: %s\n", why.c_str());
  std::_Exit(1);
}

template <class T>
T must(Result<T> result) {
  if (!result) die(result.error().message());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

Client open_client(const Run& run) {
  ClientOptions options;
  options.endpoints = {run.endpoint};
  options.tls = TlsOptions{"ca.pem"};
  options.user = "bench";
  options.password_file = "password";
  return must(Client::open(std::move(options)));
}

Client connect(const Run& run) {
  Client client = open_client(run);
  must(client.put("warm-up", ""));
  return client;
}

void print_since(Timer::time_point start) {
  std::printf("%.3f\n", std::chrono::duration<double, std::milli>(Timer::now() - start).count());
}

void hand_over_lock(const Run& run) {
  constexpr int contenders = 4;
  std::atomic<Timer::time_point> released{};
  std::atomic<bool> is_held{false};
  std::latch connected(contenders);
  const auto contend = [&] {
    Client client = connect(run);
    recipes::Mutex mutex(client, run.name);
    connected.arrive_and_wait();
    for (const auto end = Timer::now() + run.length; Timer::now() < end;) {
      recipes::Hold hold = must<recipes::Hold>(mutex.lock());
      if (is_held.exchange(true)) die("two clients hold the lock at once");
      if (released.load() != Timer::time_point()) print_since(released);
      std::this_thread::sleep_for(run.pause);
      is_held = false;
      released = Timer::now();
      must(hold.release());
    }
  };
  std::vector<std::jthread> threads(contenders);
  for (std::jthread& thread : threads) thread = std::jthread(contend);
}

/// The caller times the line.
void hold_first_lock(const Run& run) {
  Client client = open_client(run);
  recipes::Mutex mutex(client, run.name);
  recipes::Hold hold = must<recipes::Hold>(mutex.lock());
  std::puts("held");
  std::fflush(stdout);
  while (std::getchar() != EOF) {
  }
  must(hold.release());
}

void hand_over_items(const Run& run) {
  Client producer = connect(run), worker = connect(run);
  recipes::WorkQueue in(producer, run.name), out(worker, run.name);
  int count = 0;
  for (const auto end = Timer::now() + run.length; Timer::now() < end;) {
    const std::string body = std::to_string(++count);
    std::atomic<Timer::time_point> pushed{};
    const std::jthread pusher([&] {
      std::this_thread::sleep_for(run.pause);
      pushed = Timer::now();
      must(in.push(body));
    });
    recipes::WorkItem item = must<recipes::WorkItem>(out.take());
    print_since(pushed);
    if (item.body() != body) die("took item " + item.body() + " instead of " + body);
    must(item.acknowledge());
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  const std::map<std::string, void (*)(const Run&)> loads = {
      {"lock", hand_over_lock}, {"queue", hand_over_items}, {"first-lock", hold_first_lock}};
  if (words.size() != 5 || !loads.contains(words[0])) die("expected lock|queue|first-lock ENDPOINT NAME RUN_MS PAUSE_MS");
  const Run run{words[1], words[2], std::chrono::milliseconds(std::stoi(words[3])), std::chrono::milliseconds(std::stoi(words[4]))};
  loads.at(words[0])(run);
}
