#include "options.hpp"

#include <algorithm>

#include "command_line.hpp"
#include "conclave/base/address.hpp"
#include "conclave/command_line/settings.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "protocol.hpp"

namespace conclave::locksmith::fleetlock {
namespace {

constexpr int exit_usage = 2;
constexpr std::size_t metrics_connections_max = 64;
constexpr std::chrono::milliseconds queue_time_max = std::chrono::minutes(25);
constexpr std::chrono::milliseconds store_timeout_max = std::chrono::minutes(5);
constexpr const char* variable_prefix = "LOCKSMITH_FLEETLOCK_";

void describe(CLI::App& app, Options& options, Texts& texts) {
  const char* group = "FleetLock server";
  const auto finish = [&](CLI::Option* option) {
    return option->envname(command_line::variable_name(variable_prefix, option->get_single_name()))->group(group);
  };
  const auto add = [&](const char* flag, const char* type, auto& value, const char* help) {
    return finish(app.add_option(flag, value, help))->type_name(type);
  };
  app.set_version_flag("--version", std::string(CONCLAVE_VERSION));
  add("--config", "FILE", texts.config, "Settings file: TOML with flag names as keys");
  add("--listen", "HOST:PORT", texts.listen, "Address to listen on for FleetLock clients")->capture_default_str();
  add("--metrics", "HOST:PORT", texts.metrics, "Serve Prometheus metrics, which have the machines' ids, on this address");
  add("--groups", "NAME,...", options.groups, "Serve only these groups (default: all)")->delimiter(',');
  finish(command_line::add_duration(app, "--queue-time", options.queue_time,
                                    "Maximum time that a request waits for a slot, up to 25m"))
      ->default_str("0s");
  finish(app.add_flag("--members-anywhere", options.members_anywhere,
                      "Assume that any machine may run a member of conclave, as in Kubernetes: one reboots at a time, while all members serve"));
  finish(app.add_option("--max-connections", options.http.limits.connections_max, "Maximum number of client connections"))
      ->capture_default_str();
  group = "HTTPS for FleetLock clients";
  http::TlsFiles& tls = options.http.tls;
  add("--tls-cert-file", "FILE", tls.cert_file, "Server certificate (PEM); enables HTTPS");
  add("--tls-key-file", "FILE", tls.key_file, "Private key (PEM) of the server certificate");
  add("--tls-client-ca-file", "FILE", tls.trusted_ca_file, "CA certificate (PEM) to verify FleetLock clients");
  finish(app.add_flag("--tls-require-client-cert", tls.require_client_cert, "Reject clients that present no certificate"));
  finish(app.add_flag("--match-common-name", options.match_common_name,
                      "Require a machine's id to equal the common name in its certificate"));
  program::add_connection_flags(app, texts.connection,
                                {.variable_prefix = variable_prefix, .file_names = true, .timeout_name = "store-timeout"});
  app.get_option("--endpoints")->allow_extra_args();  // also "--endpoints a:1 b:2"
}

Result<void> set_listen(const std::string& flag, const std::string& text, http::Options& http) {
  const auto address = parse_address(text, true);
  if (!address) return fail(Errc::invalid_argument, flag + ": '" + text + "' is not HOST:PORT: " + address.error().context);
  http.host = address->host;
  http.port = address->port;
  return {};
}

Result<void> check_tls(const Options& options) {
  const http::TlsFiles& tls = options.http.tls;
  if (tls.cert_file.empty() != tls.key_file.empty())
    return fail(Errc::invalid_argument, "--tls-cert-file and --tls-key-file must be given together");
  if (!tls.trusted_ca_file.empty() && !tls.enabled())
    return fail(Errc::invalid_argument, "--tls-client-ca-file needs --tls-cert-file");
  if ((tls.require_client_cert || options.match_common_name) && tls.trusted_ca_file.empty()) {
    return fail(Errc::invalid_argument, "client certificates need --tls-client-ca-file");
  }
  return {};
}

Result<void> finish(const Texts& texts, Options& options) {
  if (auto set = set_listen("--listen", texts.listen, options.http); !set) return set;
  if (!texts.metrics.empty()) {
    http::Options& metrics = options.metrics.emplace();
    metrics.limits.connections_max = metrics_connections_max;
    metrics.limits.evicts_idle = true;
    if (auto set = set_listen("--metrics", texts.metrics, metrics); !set) return set;
  }
  if (auto checked = check_tls(options); !checked) return checked;
  for (const std::string& group : options.groups) {
    if (!is_group(group))
      return fail(Errc::invalid_argument, "--groups: '" + group + "' must consist of 1 to 128 letters, digits, dots and dashes");
  }
  if (options.queue_time > queue_time_max)
    return fail(Errc::invalid_argument, "--queue-time: must be at most " + duration_text(queue_time_max));
  options.store_timeout = texts.connection.timeout;
  if (options.store_timeout > store_timeout_max)
    return fail(Errc::invalid_argument, "--store-timeout: must be at most " + duration_text(store_timeout_max));
  auto client = program::client_options(texts.connection, "locksmith-fleetlock");
  if (!client) return fail(client.error());
  options.client = std::move(*client);
  options.http.error_body = error_body;
  options.http.limits.body_bytes_max = 16 * 1024;
  return {};
}

}  // namespace

CommandLine::CommandLine() : app("Serve locksmith's reboot slots to FleetLock clients, such as zincati.", "locksmith-fleetlock") {
  app.footer(
      "Each flag can also be set in the environment (LOCKSMITH_FLEETLOCK_QUEUE_TIME for --queue-time) or in the --config file.\n"
      "Paths: POST /v1/pre-reboot, POST /v1/steady-state, GET /livez, /readyz.\n\n"
      "Examples:\n  locksmith-fleetlock --listen 0.0.0.0:7430 --endpoints 10.0.0.1:7400 --groups default,workers");
  describe(app, options, texts);
}

Parsed parse_options(int argc, const char* const* argv) {
  CommandLine line;
  command_line::Sources sources{.files = {{"config"}}};
  try {
    command_line::parse(line.app, {argv + std::min(argc, 1), argv + argc}, sources);
  } catch (const CLI::ParseError& error) {
    return {{}, command_line::answer(line.app, error)};
  }
  if (const auto finished = finish(line.texts, line.options); !finished) {
    program::print_error("locksmith-fleetlock", command_line::with_place(sources.used, finished.error().context));
    return {{}, exit_usage};
  }
  return {std::move(line.options), 0};
}

}  // namespace conclave::locksmith::fleetlock
