#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <csignal>
#include <cstdlib>
#include <fstream>

#include "agent.hpp"
#include "command_line.hpp"
#include "conclave/posix/queued_output.hpp"
#include "conclave/program/process.hpp"
#include "control/control_socket.hpp"
#include "control/reboot_state.hpp"
#include "control/startup_files.hpp"
#include "metrics_server.hpp"
#include "sandbox.hpp"

namespace conclave::discovery {
namespace {

constexpr auto lease_ttl_min = std::chrono::seconds(2);

struct AgentFlags {
  std::string directory = "/etc/conclave/services.d";
  std::string metrics;
  std::optional<std::chrono::milliseconds> restart_within;
  AgentOptions options;
};

Result<AgentOptions> agent_options(const AgentFlags& flags) {
  AgentOptions options = flags.options;
  if (options.host.empty()) options.host = program::host_name();
  options.keeps_roster = !state_directory().empty();
  if (options.ttl < lease_ttl_min) return fail(Errc::invalid_argument, "--ttl: must be at least 2s");
  if (flags.restart_within && flags.restart_within->count() != 0 && *flags.restart_within < lease_ttl_min)
    return fail(Errc::invalid_argument, "--restart-within: must be 0 or at least 2s");
  if (const auto address = service_address(options.address); !address && !options.address.empty())
    return fail(Errc::invalid_argument, "--address: " + address.error().context);
  return options;
}

void reread_on_signal(asio::signal_set& signals, ServiceDirectory& directory) {
  signals.async_wait([&](std::error_code failed, int) {
    if (failed) return;
    log_line("SIGHUP: reading the service files again");
    (void)directory.read_all();
    reread_on_signal(signals, directory);
  });
}

/// A file that cannot be read changes nothing.
void apply_reboot_state(Agent& agent) {
  if (state_directory().empty()) return;
  const auto state = read_reboot_state(state_directory());
  if (!state) return log_line(state.error().context);
  agent.set_reboot_state(*state);
}

Result<std::string> reload_agent(const Agent& agent, ServiceDirectory& directory, const StartupFiles& startup_files) {
  if (const auto read = directory.read_all(); !read) return fail(read.error());
  std::string errors;
  for (const auto& [name, error] : agent.status().invalid_files) errors += (errors.empty() ? "" : "; ") + name + ": " + error;
  if (!errors.empty()) return fail(Errc::invalid_argument, errors);
  if (const auto unchanged = startup_files.check_unchanged(); !unchanged) return fail(unchanged.error());
  return std::string();
}

/// The service that a request of this kind names; empty for the whole machine. Nothing if the request is of another kind.
std::optional<std::string> service_in_request(const std::string& request, std::string_view kind) {
  if (request == kind) return "";
  return request.starts_with(std::string(kind) + " ") ? std::optional(request.substr(kind.size() + 1)) : std::nullopt;
}

void serve_reboot_step(Agent& agent, const std::string& request, const ControlServer::Respond& respond) {
  apply_reboot_state(agent);
  if (request == status_request) return respond(agent_status_json(agent.status()));
  if (request.starts_with(forget_request))
    return agent.forget(request.substr(forget_request.size()), [respond](const Result<std::string>& done) {
      respond(done ? done : Result<std::string>(fail(done.error().code, done.error().message())));
    });
  const auto to_claim = service_in_request(request, claim_request);
  const auto service = to_claim ? to_claim : service_in_request(request, gate_request);
  if (!service) return respond(fail(Errc::invalid_argument, "the agent does not know the request '" + request + "'"));
  const auto send = [respond](const Result<Refusal>& answer) {
    if (!answer) return respond(fail(answer.error().code, answer.error().message()));
    respond(refusal_json(*answer));
  };
  // No reboot comes of a drain of one service, unless it is widened first.
  if (const auto lost = lost_by_reboot(agent.status()); lost && service->empty()) return send(Refusal(Objection{*lost}));
  agent.ask_guard(to_claim ? RebootGuard::claim_service : RebootGuard::check_service, *service, send);
}

void exit_for_restart(Agent& agent, std::chrono::milliseconds within) {
  const auto handed_over = agent.hand_over(within);
  if (handed_over) return log_line("stopped; the services stay registered for --restart-within. SIGINT would have removed them");
  log_line("cannot extend the leases for the restart; the services expire after --ttl: " + handed_over.error().message());
  posix::drain_output();
  std::_Exit(exit_ok);  // as a crash does: closing the client would revoke the leases
}

/// An operator may stop the agent as a part of the maintenance, and the step has no login to ask the cluster.
void record_maintenance(const AgentStatus& status) {
  const std::filesystem::path marker = maintenance_marker(state_directory());
  if (status.is_in_maintenance && !std::ofstream(marker))
    log_line("cannot create " + marker.string() + ", so locksmithd may reboot this machine during its maintenance");
  if (std::error_code ignored; status.has_started && !status.is_in_maintenance) std::filesystem::remove(marker, ignored);
}

int run_agent(const GlobalFlags& global, const AgentFlags& flags) {
  posix::queue_standard_error_of("conclave-discovery");
  const auto options = agent_options(flags);
  if (!options) return report(options.error());
  if (const auto withheld = withhold_read_capability_from_commands(); !withheld) return report(withheld.error());
  const auto startup_files = StartupFiles::of_process("agent", global.environment_file);
  const auto restart_within = flags.restart_within.value_or(options->ttl);
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  asio::signal_set hangups(io, SIGHUP);
  Replacements replacements(io);
  auto client = connect(global, "discovery agent " + options->host, replacements.listener());
  if (!client) return report(client.error());
  Agent agent(io, *client, replacements, *options);
  const auto metrics = MetricsServer::open(io, flags.metrics, [&agent](http::MetricsPage& page) { agent.fill(page); });
  if (!metrics) return report(metrics.error());
  const auto directory =
      ServiceDirectory::open(io, flags.directory, [&](const ServiceDirectory::Files& files) { agent.apply(files); });
  if (!directory) return report(directory.error());
  const auto control = ControlServer::open(io, "agent", [&](const std::string& request, const ControlServer::Respond& respond) {
    if (request == reload_request) return respond(reload_agent(agent, **directory, startup_files));
    serve_reboot_step(agent, request, respond);
  });
  if (!control) return report(control.error());
  if (*control && !std::ofstream(in_use_marker(state_directory())))
    return report(Error{Errc::io_error, "cannot create " + in_use_marker(state_directory()).string()});
  if (std::error_code ignored; *control) std::filesystem::remove(retired_marker(state_directory()), ignored);
  // After the socket is open, so that no change by the step is missed, and before io.run() publishes anything.
  apply_reboot_state(agent);
  log_line("watching service files in " + flags.directory);
  reread_on_signal(hangups, **directory);
  bool is_restart = false;
  signals.async_wait([&](std::error_code failed, int number) {
    if (failed) return;
    if (*control) record_maintenance(agent.status());
    is_restart = number == SIGTERM && restart_within.count() != 0;
    if (is_restart) return io.stop();
    if (*control && !agent.status().drains_for_reboot && !std::ofstream(retired_marker(state_directory())))
      log_line("cannot create " + retired_marker(state_directory()).string() + ", so locksmithd may take this stop for a failure");
    agent.leave([&] {
      std::error_code ignored;  // a marker that stays only holds reboots back, and the step names it
      if (*control) std::filesystem::remove(in_use_marker(state_directory()), ignored);
      io.stop();
    });
    signals.async_wait([&](std::error_code, int) { io.stop(); });  // a second signal exits immediately
  });
  notify_ready();
  io.run();
  if (is_restart) exit_for_restart(agent, restart_within);
  return exit_ok;
}

}  // namespace

void add_agent(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("agent", "Register this machine's services and run their health checks");
  command->group("Daemons")->footer(
      "SIGTERM leaves the services registered for a restart. SIGINT drains and deregisters them.\n\n"
      "Examples:\n  conclave-discovery agent --services /etc/conclave/services.d --address 10.0.0.7");
  const auto flags = std::make_shared<AgentFlags>();
  command->add_option("--services", flags->directory, "Directory of *.toml service files")->type_name("DIR")->capture_default_str();
  command
      ->add_option("--host", flags->options.host,
                   "Name of this machine, and prefix of default instance ids (default: the host name)")
      ->type_name("NAME");
  command->add_option("--address", flags->options.address, "Address to register for services whose files set none")
      ->type_name("ADDRESS");
  command_line::add_duration(*command, "--ttl", flags->options.ttl,
                             "Lease TTL: the services expire this long after the machine dies");
  command_line::add_duration(*command, "--leave-after", flags->options.leave_after,
                             "How long a service drains before it is deregistered");
  command_line::add_duration(*command, "--drain-time", flags->options.drain_time,
                             "How long the services drain before locksmithd may go on with a reboot or an action");
  command_line::add_duration(
      *command, "--restart-within", flags->restart_within,
      "How long the services stay registered, unchecked, after SIGTERM; 0 deregisters them (default: --ttl)");
  command->add_option("--metrics", flags->metrics, "Serve Prometheus metrics at this address")->type_name("HOST:PORT");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_agent(global, *flags); }; });
}

}  // namespace conclave::discovery
