#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <csignal>

#include "agent.hpp"
#include "command_line.hpp"
#include "conclave/program/process.hpp"

namespace conclave::discovery {
namespace {

struct AgentFlags {
  std::string directory = "/etc/conclave/services.d";
  AgentOptions options;
};

int run_agent(const GlobalFlags& global, const AgentFlags& flags) {
  AgentOptions options = flags.options;
  if (options.host.empty()) options.host = program::host_name();
  if (options.ttl < std::chrono::seconds(2)) return report(Error{Errc::invalid_argument, "--ttl: must be at least 2s"});
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  auto client = connect(global, "discovery agent " + options.host);
  if (!client) return report(client.error());
  Agent agent(io, *client, options);
  const auto directory =
      ServiceDirectory::open(io, flags.directory, [&](const ServiceDirectory::Files& files) { agent.apply(files); });
  if (!directory) return report(directory.error());
  log_line("watching service files in " + flags.directory);
  signals.async_wait([&](std::error_code failed, int) {
    if (failed) return;
    agent.leave([&] { io.stop(); });
    signals.async_wait([&](std::error_code, int) { io.stop(); });  // a second signal exits immediately
  });
  io.run();
  return exit_ok;
}

}  // namespace

void add_agent(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("agent", "Register this machine's services while their health checks pass");
  command->group("Daemons")->footer("Examples:\n  conclave-discovery agent --services /etc/conclave/services.d --address 10.0.0.7");
  const auto flags = std::make_shared<AgentFlags>();
  command->add_option("--services", flags->directory, "Directory of *.toml service files")->type_name("DIR")->capture_default_str();
  command->add_option("--host", flags->options.host, "Prefix of default instance ids (default: the host name)")->type_name("NAME");
  command->add_option("--address", flags->options.address, "Address to register for services whose files set none")
      ->type_name("ADDRESS");
  command_line::add_duration(*command, "--ttl", flags->options.ttl,
                             "Lease TTL: the services expire this long after the machine dies");
  command_line::add_duration(*command, "--leave-after", flags->options.leave_after,
                             "How long a service drains before it is deregistered");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_agent(global, *flags); }; });
}

}  // namespace conclave::discovery
