#include "daemon_settings.hpp"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>

#include "daemon/src/options.hpp"
#include "daemon/src/steps.hpp"

namespace conclave::locksmith::ctl {
namespace {

void apply_daemon_connection(const ClientOptions& daemon, program::ConnectionFlags& flags) {
  flags.endpoints.clear();
  for (const std::string& endpoint : daemon.endpoints) flags.endpoints += (daemon.tls ? "https://" : "") + endpoint + ",";
  const TlsOptions tls = daemon.tls.value_or(TlsOptions{});
  if (flags.ca_file.empty()) flags.ca_file = tls.ca_file;
  if (flags.server_name.empty()) flags.server_name = tls.server_name;
  // An operator who gives a certificate or a user acts under that name, and may be unable to read the daemon's key.
  if (!(flags.cert_file + flags.key_file + flags.user + flags.password_file).empty()) return;
  flags.cert_file = tls.cert_file;
  flags.key_file = tls.key_file;
  flags.user = daemon.user;
  flags.password_file = daemon.password_file;
}

daemon::Parsed read_daemon_options(const std::string& environment_file) {
  // The service does not see this process's variables, so they do not count.
  const auto no_variables = [](const std::string&) { return std::optional<std::string>(); };
  return daemon::parse_options({"--environment-file", environment_file}, no_variables);
}

}  // namespace

std::string service_objection(const Session& session, const Claim& claim) {
  const daemon::Options options = read_daemon_options(session.environment_file()).options.value_or(daemon::Options{});
  const daemon::StepCall call{.action = daemon::StepAction::gate, .timeout = options.health_timeout, .only_monitors = true};
  const fleet::Done gates = daemon::run_steps(options.step_directories, call,
                                              {{"LOCKSMITH_GROUP", session.group_name()},
                                               {"LOCKSMITH_MACHINE", claim.machine},
                                               {"LOCKSMITH_HOST", options.host.empty() ? claim.host : options.host},
                                               {"LOCKSMITH_BOOT", claim.boot},
                                               {"LOCKSMITH_OVERRIDE", "1"},
                                               {"LOCKSMITH_REASON", claim.reason}},
                                              {});
  return gates.ok ? "" : gates.detail;
}

Result<MonitorSteps> monitor_steps(const Session& session) {
  const auto options = read_daemon_options(session.environment_file()).options;
  const auto own = program::client_options(session.connection(), "locksmithctl");
  if (!options || !own || std::ranges::find_first_of(own->endpoints, options->client.endpoints) == own->endpoints.end()) {
    std::error_code ignored;
    const char* const problem = !std::filesystem::exists(session.environment_file(), ignored) ? " does not exist"
                                : options ? " names none of this command's endpoints"
                                          : " is unreadable or invalid";
    return MonitorSteps{{}, "the steps might act on another cluster, because " + session.environment_file() + problem};
  }
  auto steps = daemon::find_steps(options->step_directories);
  if (!steps) return fail(steps.error());
  std::erase_if(*steps, std::not_fn(daemon::is_monitor));
  return MonitorSteps{*steps, steps->empty() ? "no monitor step is installed on this machine" : ""};
}

void apply_daemon_settings(const CLI::App& app, GlobalFlags& flags) {
  const bool has_group = app.count("--group") > 0;
  const bool has_endpoints = app.count("--endpoints") > 0 || app.count("--connection") > 0;
  if (has_group && has_endpoints) return;
  if (std::error_code ignored; !std::filesystem::exists(flags.environment_file, ignored)) {
    if (app.count("--environment-file") > 0) complain("warning: " + flags.environment_file + " does not exist");
    return;
  }
  const daemon::Parsed parsed = read_daemon_options(flags.environment_file);
  if (!parsed.options) {
    complain("warning: ignoring the settings of " + parsed.text.substr(0, parsed.text.find('\n')));
    return;
  }
  if (!has_group) flags.group = parsed.options->group;
  if (!has_endpoints) apply_daemon_connection(parsed.options->client, flags.connection);
}

}  // namespace conclave::locksmith::ctl
