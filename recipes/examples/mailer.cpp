// A whole service. Every instance registers and sends mails from a queue, and the one that leads also writes a report.
//   CONCLAVE_CONNECTION=cluster/users/mailer mailer NAME
#include <conclave/client.hpp>
#include <conclave/recipes/election.hpp>
#include <conclave/recipes/registration.hpp>
#include <conclave/recipes/work_queue.hpp>
#include <conclave/signal_stop.hpp>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <mutex>
#include <thread>

using namespace std::chrono_literals;
namespace recipes = conclave::recipes;

namespace {

conclave::SignalStop shutdown_requested;

// Returns false if `stop` has cut the sleep short.
bool sleep_for(std::chrono::milliseconds span, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, span, [] { return false; });
  return !stop.stop_requested();
}

// Returns the exit code.
int check(const char* what, const conclave::Result<void>& result) {
  if (result) return 0;
  std::fprintf(stderr, "cannot %s: %s\n", what, result.error().message().c_str());
  return 1;
}

conclave::Result<void> lead(conclave::Client& client, const std::string& name) {
  const auto write_reports = [&](const std::stop_token& stop, const conclave::Guard& guard) {
    std::printf("%s leads\n", name.c_str());
    do {
      // The guard makes the cluster refuse this write once another instance leads.
      const auto put = client.put("mailer/report", "written by " + name, {}, {.guards = {guard}, .stop = stop});
      if (!put && !stop.stop_requested()) std::printf("%s cannot report: %s\n", name.c_str(), put.error().message().c_str());
    } while (sleep_for(1s, stop));
    std::printf("%s no longer leads\n", name.c_str());
  };
  return recipes::Election(client, "mailer").run(write_reports, {.value = name, .stop = shutdown_requested.token()});
}

conclave::Result<void> work(conclave::Client& client, const std::string& name) {
  const auto send = [&](const std::stop_token& stop, recipes::WorkItem& mail) -> conclave::Result<void> {
    if (!sleep_for(100ms, stop)) return conclave::fail(recipes::called_off);  // stands for the real work
    // The put and the acknowledgement are one write, so each mail gets one receipt.
    auto done = mail.acknowledge({conclave::PutOp{.key = "mailer/sent/" + mail.id(), .value = mail.body()}});
    if (done) std::printf("%s sent %s\n", name.c_str(), mail.id().c_str());
    return done;
  };
  return recipes::WorkQueue(client, "mails").run(send, {.stop = shutdown_requested.token(), .concurrency = 2});
}

void log_event(const conclave::ConnectionEvent& event) {
  std::fprintf(stderr, "cluster: %s\n", event.why.empty() ? "reachable again" : event.why.c_str());
}

void log_state(recipes::RegistrationState state) {
  std::fputs(state == recipes::RegistrationState::registered ? "registered\n" : "not registered\n", stderr);
}

}  // namespace

int main(int count, char** words) {
  if (count != 2) return std::fputs("usage: mailer NAME\n", stderr), 2;
  const std::string name = words[1];
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int /*number*/) { shutdown_requested.request(); });

  auto client = conclave::Client::open({.on_news = log_event});
  if (!client) return std::fprintf(stderr, "cannot connect: %s\n", client.error().message().c_str()), 1;
  recipes::Registration registration(*client, "mailer", {.id = name, .address = "127.0.0.1", .port = 2525},
                                     {.on_state = log_state});
  if (const auto ready = registration.ready({.stop = shutdown_requested.token()}); !ready)
    return shutdown_requested.is_requested() ? 0 : check("register", ready);

  // Both loops outlast outages. If the cluster refuses one of them, the whole service stops.
  int leader_code = 0;
  std::thread leader([&] {
    leader_code = check("lead", lead(*client, name));
    shutdown_requested.request();
  });
  const int worker_code = check("work", work(*client, name));
  shutdown_requested.request();
  leader.join();

  check("deregister", registration.deregister());  // after a failure the entry expires with its lease
  return leader_code | worker_code;
}
