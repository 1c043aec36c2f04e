#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <csignal>

#include "agent.hpp"
#include "verbs.hpp"

namespace conclave::discovery {
namespace {

struct AgentFlags {
  std::string directory = "/etc/conclave/services.d";
  std::string host;
  std::string address;
  double ttl = 10;
  double leave_after = 1;
};

std::string this_host() {
  char host[256] = "";
  return gethostname(host, sizeof host - 1) == 0 ? host : "localhost";
}

int run_agent(const GlobalFlags& global, const AgentFlags& flags) {
  AgentOptions options;
  options.host = flags.host.empty() ? this_host() : flags.host;
  options.address = flags.address;
  options.ttl = milliseconds_of(flags.ttl);
  options.leave_after = milliseconds_of(flags.leave_after);
  if (options.ttl < std::chrono::seconds(2)) return report(Error{Errc::invalid_argument, "--ttl: at least 2 seconds"});
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  auto client = connect(global, "discovery agent " + options.host);
  if (!client) return report(client.error());
  Agent agent(io, *client, options);
  const auto directory =
      ServiceDirectory::open(io, flags.directory, [&](const ServiceDirectory::Files& files) { agent.take(files); });
  if (!directory) return report(directory.error());
  say("services of " + flags.directory);
  signals.async_wait([&](std::error_code failed, int) {
    if (failed) return;
    agent.leave([&] { io.stop(); });
    signals.async_wait([&](std::error_code, int) { io.stop(); });  // a second one ends it at once
  });
  io.run();
  return exit_ok;
}

}  // namespace

void add_agent(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("agent", "runs on each machine: registers its services while their checks pass");
  const auto flags = std::make_shared<AgentFlags>();
  command->add_option("--services", flags->directory, "directory of service files, *.toml")->capture_default_str();
  command->add_option("--host", flags->host, "begins the ids of services whose files name none; this machine's name if not given");
  command->add_option("--address", flags->address, "of services whose files name none");
  command->add_option("--ttl", flags->ttl, "seconds after which services of a machine that died are gone")->capture_default_str();
  command->add_option("--leave-after", flags->leave_after, "seconds between the word that a service drains and its removal")
      ->capture_default_str();
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_agent(global, *flags); }; });
}

}  // namespace conclave::discovery
