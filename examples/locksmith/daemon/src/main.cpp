#include <signal.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/posix/queued_output.hpp"
#include "conclave/recipes/own/run.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/locksmith_metrics/daemon_metrics.hpp"
#include "conclave/posix/signals.hpp"
#include "conclave/program/connection.hpp"
#include "conclave/program/connection_events.hpp"
#include "host.hpp"
#include "options.hpp"

namespace {

using namespace conclave;
using namespace conclave::locksmith;
using namespace conclave::locksmith::daemon;

constexpr int exit_failure = 1;

int complain(const Error& error) {
  program::print_error("locksmithd", error.message());
  return exit_failure;
}

/// Signals come to the main thread alone, which waits for them.
constexpr posix::Signals awaited_signals{SIGTERM, SIGINT, SIGHUP, SIGUSR1};

/// How often systemd wants to hear that this is alive; zero: never.
std::chrono::microseconds watchdog_pause() {
  std::uint64_t micros = 0;
  return std::chrono::microseconds(sd_watchdog_enabled(0, &micros) > 0 ? std::max<std::uint64_t>(1, micros / 2) : 0);
}

/// Ends with SIGTERM or SIGINT, or SIGUSR1, which the daemon sends itself when it cannot go on. SIGHUP: looks at its machine at
/// once. That the daemon is alive is told by the thread that does its work.
void serve(ClientLoop& loop, const std::shared_ptr<fleet::Agent>& agent) {
  const auto pause = watchdog_pause();
  while (true) {
    const auto number = posix::wait_for_signal(awaited_signals, pause.count() > 0 ? std::optional(pause) : std::nullopt);
    if (number && *number != SIGHUP) return;
    if (number) loop.post([agent] { agent->look_now(); });
    if (pause.count() > 0) loop.post([] { (void)sd_notify(0, "WATCHDOG=1"); });
  }
}

/// Unlike command_line::process_environment, tells an empty variable from one that is not set.
std::optional<std::string> variable_as_set(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

/// An empty variable counts as unset, but is often a template's mistake.
void warn_of_empty_variables() {
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    const std::size_t equals = variable.find('=');
    if (variable.starts_with("LOCKSMITHD_") && equals + 1 == variable.size())
      program::print_error("locksmithd", std::string(variable.substr(0, equals)) + " is empty and is ignored");
  }
}

/// Passes the client's events to the host, which is created after the client and destroyed before it. Client's thread only.
class ConnectionStatus {
 public:
  void on_event(const ConnectionEvent& event) {
    const std::string text = program::connection_event_text(event);
    if (event.kind != ConnectionEvent::Kind::unreachable) program::print_error("locksmithd", text);
    const bool is_connected = event.kind == ConnectionEvent::Kind::reachable || event.kind == ConnectionEvent::Kind::replaced;
    if (event.kind != ConnectionEvent::Kind::unreachable && !is_connected) return;
    trouble_ = event.kind == ConnectionEvent::Kind::unreachable ? text : "";
    show_on(host_);
    if (const auto running = agent.lock(); running && event.kind == ConnectionEvent::Kind::replaced) running->on_cluster_replaced();
  }
  void show_on(SystemHost* host) {
    host_ = host;
    if (host_ != nullptr) host_->set_connection_trouble(trouble_);
  }

  std::weak_ptr<fleet::Agent> agent;

 private:
  SystemHost* host_ = nullptr;
  std::string trouble_;
};

int run(Options options) {
  warn_of_empty_variables();
  posix::block_signals(awaited_signals);
  signal(SIGPIPE, SIG_IGN);
  auto machine = this_machine(options.machine_files);
  if (!machine) return complain(machine.error());
  options.agent.machine = std::move(*machine);
  options.agent.system_host = options.agent.machine.host;
  if (!options.host.empty()) options.agent.machine.host = options.host;
  auto state = StateDirectory::open(options.state_directory);
  if (!state) return complain(state.error());
  auto journal = state->load();
  if (!journal) return complain(journal.error());
  auto safeguards = state->load_safeguards();
  if (!safeguards) return complain(safeguards.error());
  options.agent.safeguards = std::move(*safeguards);
  options.client.follow_restore = true;  // the agent then undoes its drain, and tells the new cluster why it waits
  options.client.name = "locksmithd of " + options.agent.machine.host;
  const auto connection = std::make_shared<ConnectionStatus>();
  options.client.on_news = [connection](const ConnectionEvent& event) { connection->on_event(event); };
  auto client = Client::open(options.client);
  if (!client) return complain(client.error());

  Result<std::unique_ptr<metrics::DaemonMetrics>> metrics;
  if (!options.metrics_address.empty())
    metrics = metrics::DaemonMetrics::open(options.metrics_address, *client, options.group, options.agent.machine.machine);
  if (!metrics) return complain(metrics.error());

  const recipes::Base base(*client);
  std::optional<Error> failure;
  const pthread_t main_thread = pthread_self();
  SystemHost host(options, *state, *client, [&](Error why) {
    failure = std::move(why);
    pthread_kill(main_thread, SIGUSR1);
  });
  const fleet::KeeperOptions keeper{milliseconds(10'000), options.agent.machine.host};
  const auto agent = std::make_shared<fleet::Agent>(fleet::Group(base.hub, keeper, options.group), host, options.agent);
  base.loop->post([agent, connection, &host, &journal] {
    connection->show_on(&host);
    connection->agent = agent;
    agent->start(std::move(*journal));
  });
  (void)sd_notify(0, "READY=1");
  serve(*base.loop, agent);
  (void)sd_notify(0, "STOPPING=1");
  std::promise<void> stopped;
  if (base.loop->post([&] {
        connection->show_on(nullptr);
        agent->leave([&stopped] { stopped.set_value(); });
      }))
    stopped.get_future().wait();
  host.stop_jobs();
  return failure ? complain(*failure) : 0;
}

}  // namespace

int main(int argc, char** argv) {
  Parsed parsed = parse_options(std::vector<std::string>(argv + 1, argv + argc), variable_as_set);
  if (!parsed.options) {
    std::fputs(parsed.text.c_str(), parsed.exit_code == 0 ? stdout : stderr);
    return parsed.exit_code;
  }
  command_line::apply_extras("locksmithd", parsed.extras);
  posix::queue_standard_error_of("locksmithd");
  return run(std::move(*parsed.options));
}
