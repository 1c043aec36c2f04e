#include "options.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "command_line.hpp"
#include "conclave/command_line/zones.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::locksmith::daemon {
namespace {

struct Spec {
  std::string name;
  std::string value;  ///< its type, for the help
  std::string help;
  std::vector<std::string> familiar;  ///< names that locksmith 0.6 had in its environment or file
  std::function<Result<void>(Options&, const std::vector<std::string>&)> set;
};

using Values = std::vector<std::string>;

/// The last value into a text.
auto into(std::string& (*field)(Options&)) {
  return [field](Options& options, const Values& values) -> Result<void> {
    field(options) = values.back();
    return {};
  };
}
auto into_list(Values& (*field)(Options&)) {
  return [field](Options& options, const Values& values) -> Result<void> {
    field(options) = values;
    return {};
  };
}
template <class Field>
auto into_span(Field field) {
  return [field](Options& options, const Values& values) -> Result<void> {
    const auto span = parse_duration(values.back());
    if (!span) return fail(span.error());
    field(options) = *span;
    return {};
  };
}

/// As into(), for a file or directory that the daemon needs.
auto into_path(std::string& (*field)(Options&)) {
  return [field](Options& options, const Values& values) -> Result<void> {
    if (values.back().empty()) return fail(Errc::invalid_argument, "the path is empty");
    field(options) = values.back();
    return {};
  };
}

Result<void> set_group(Options& options, const Values& values) {
  options.group = values.back();
  return recipes::core::check_name(options.group);
}

Result<void> set_zone(Options& options, const Values& values) {
  if (const auto zone = command_line::load_zone(values.back()); !zone) return fail(zone.error());
  options.agent.zone = values.back();
  return {};
}

Result<void> set_strategy(Options& options, const Values& values) {
  const auto strategy = parse_strategy(values.back());
  if (!strategy) return fail(strategy.error());
  options.agent.life.strategy = *strategy;
  return {};
}

Result<void> set_priority(Options& options, const Values& values) {
  const std::string& text = values.back();
  char* end = nullptr;
  const long long number = std::strtoll(text.c_str(), &end, 10);
  if (text.empty() || *end != '\0' || number < -1'000'000 || number > 1'000'000)
    return fail(Errc::invalid_argument, "'" + text + "' is not a number from -1000000 to 1000000");
  options.priority = number;
  return {};
}

Result<void> set_members(Options& options, const Values& values) {
  options.members.emplace();
  for (const std::string& value : values) {
    std::istringstream names(value);
    for (std::string name; std::getline(names, name, ',');) options.members->push_back(name);
  }
  if (options.members->empty() || std::ranges::count(*options.members, "") > 0)
    return fail(Errc::invalid_argument, "the name is empty");
  if (*options.members == Values{"none"}) options.members->clear();
  return {};
}

Result<void> set_steps_directory(Options& options, const Values& values) {
  std::error_code error;
  if (!std::filesystem::is_directory(values.back(), error))
    return fail(Errc::invalid_argument, "'" + values.back() + "' is not a directory");
  options.step_directories = {values.back()};
  return {};
}

const std::vector<Spec>& table() {
  static const std::vector<Spec> specs{
      {"strategy",
       "off|reboot|lock",
       "Action when a reboot is needed: lock (acquire a slot first), reboot (without a slot) or off (default: lock)",
       {"REBOOT_STRATEGY"},
       set_strategy},
      {"group", "NAME", "Group of machines that share reboot slots (default: default)", {}, set_group},
      {"zone", "ZONE", "Time zone of this machine's reboot window (default: UTC)", {}, set_zone},
      {"sentinel-file",
       "FILE",
       "A reboot is needed while this file exists (default: /run/reboot-required)",
       {},
       into([](Options& o) -> std::string& { return o.sentinel_file; })},
      {"need-command", "COMMAND", "A reboot is needed if this shell command exits with 0", {}, into([](Options& o) -> std::string& {
         return o.need_command;
       })},
      {"priority", "NUMBER", "Queue priority, highest first, if the policy has order=priority (default: 0)", {}, set_priority},
      {"gate-command",
       "COMMAND",
       "Shell command that exits with 0 if the machine may go down now, such as a check for firing alerts; repeatable",
       {},
       into_list([](Options& o) -> Values& { return o.gate_commands; })},
      {"member",
       "NAME",
       "conclave member that runs on this machine, or none; repeatable (default: members whose peer address is local)",
       {},
       set_members},
      {"pre-hook",
       "COMMAND",
       "Shell command to run before the reboot, such as a drain; repeatable",
       {},
       into_list([](Options& o) -> Values& { return o.pre_hooks; })},
      {"post-hook",
       "COMMAND",
       "Shell command to run after the reboot, or after a cancelled one; repeatable",
       {},
       into_list([](Options& o) -> Values& { return o.post_hooks; })},
      {"steps-dir",
       "DIR",
       "Directory of drain steps (default: locksmith/steps.d in /usr/lib, /opt/conclave/lib and /etc)",
       {},
       set_steps_directory},
      {"actions-dir",
       "DIR",
       "Directory of the actions that `locksmithctl run` may call (default: /etc/locksmith/actions.d)",
       {},
       into_path([](Options& o) -> std::string& { return o.actions_directory; })},
      {"hook-timeout",
       "DURATION",
       "Timeout for all hooks together, for all steps together, and for each call of an action (default: 10m)",
       {},
       into_span([](Options& o) -> milliseconds& { return o.hook_timeout; })},
      {"health-command",
       "COMMAND",
       "Shell command that exits with 0 if the machine is healthy; repeatable",
       {},
       into_list([](Options& o) -> Values& { return o.health_commands; })},
      {"health-hold",
       "DURATION",
       "How long the machine must stay healthy after a reboot, and again once the drain is undone (default: 30s)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.health_hold; })},
      {"health-interval",
       "DURATION",
       "Interval between health checks after a reboot (default: 5s)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.health_pause; })},
      {"health-timeout",
       "DURATION",
       "Timeout for the health, gate, need and notify commands (default: 30s)",
       {},
       into_span([](Options& o) -> milliseconds& { return o.health_timeout; })},
      {"warn-time",
       "DURATION",
       "Delay between warning logged-in users and rebooting (default: 5m)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.warn_time; })},
      {"reboot-command",
       "COMMAND",
       "Shell command that reboots the machine (default: use systemd-logind)",
       {},
       into([](Options& o) -> std::string& { return o.reboot_command; })},
      {"reboot-timeout",
       "DURATION",
       "Timeout for systemd-logind or --reboot-command to respond (default: 30s)",
       {},
       into_span([](Options& o) -> milliseconds& { return o.reboot_timeout; })},
      {"reboot-patience",
       "DURATION",
       "Repeat the reboot request if the machine is still up after this long (default: 5m)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.reboot_patience; })},
      {"notify-command",
       "COMMAND",
       "Shell command to run on each drain, reboot, action, return, cancellation and failure; see locksmithd(8) for its variables",
       {},
       into([](Options& o) -> std::string& { return o.notify_command; })},
      {"metrics",
       "HOST:PORT",
       "Address at which to serve Prometheus metrics (default: none)",
       {},
       into([](Options& o) -> std::string& { return o.metrics_address; })},
      {"check-interval",
       "DURATION",
       "Interval between checks for a needed reboot and for health (default: 1m)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.check_pause; })},
      {"retry-pause",
       "DURATION",
       "Delay before retrying a failed request (default: 5s)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.retry_pause; })},
      {"failure-pause",
       "DURATION",
       "Delay before the next attempt after failed hooks or a refused reboot (default: 10m)",
       {},
       into_span([](Options& o) -> Duration& { return o.agent.life.failure_pause; })},
      {"presence-ttl",
       "DURATION",
       "Time without a heartbeat after which this machine counts as unhealthy (default: 30s)",
       {},
       into_span([](Options& o) -> milliseconds& { return o.agent.presence_ttl; })},
      {"state-dir",
       "DIR",
       "Directory for state that must survive a reboot (default: /var/lib/locksmith)",
       {},
       into_path([](Options& o) -> std::string& { return o.state_directory; })},
      {"show-file",
       "FILE",
       "JSON status file for other programs to read (default: /run/locksmith/state.json)",
       {},
       into([](Options& o) -> std::string& { return o.show_file; })},
      {"machine-id-file",
       "FILE",
       "File with the machine id (default: /etc/machine-id)",
       {},
       into_path([](Options& o) -> std::string& { return o.machine_files.machine_id; })},
      {"boot-id-file",
       "FILE",
       "File with the boot id (default: /proc/sys/kernel/random/boot_id)",
       {},
       into_path([](Options& o) -> std::string& { return o.machine_files.boot_id; })},
      {"host",
       "NAME",
       "Machine name to show in the status and history (default: the host name)",
       {},
       into([](Options& o) -> std::string& { return o.host; })},
  };
  return specs;
}

/// The heading in the help that begins with an option of the table.
const std::map<std::string, std::string> headings = {
    {"strategy", "When to reboot"}, {"pre-hook", "Hooks and health checks"}, {"warn-time", "Rebooting"},
    {"notify-command", "Monitoring"},
    {"check-interval", "Timing"},   {"state-dir", "Files and identity"}};

command_line::Sources sources_of(const Environment& environment) {
  using command_line::FileKind;
  command_line::Sources sources;
  sources.files = {{"environment-file", FileKind::variables, true}, {"config", FileKind::by_name}};
  sources.environment = environment;
  command_line::KnownSettings& known = sources.known;
  known.prefix = "LOCKSMITHD_";
  known.commands = {"need-command", "pre-hook", "post-hook", "health-command", "reboot-command", "gate-command", "notify-command"};
  // The files may be shared: GROUP is the release channel in /etc/coreos/update.conf, and hooks and other programs have their own
  // connection settings.
  known.foreign = {"GROUP", "LOCKSMITHCTL_GROUP", "LOCKSMITH_FLEETLOCK_CA_FILE", "LOCKSMITH_FLEETLOCK_CERT_FILE",
                   "LOCKSMITH_FLEETLOCK_KEY_FILE", "LOCKSMITH_FLEETLOCK_STORE_TIMEOUT"};
  for (const std::string prefix : {"LOCKSMITHCTL_", "LOCKSMITH_FLEETLOCK_", "CONCLAVECTL_", "CONCLAVE_", ""}) {
    if (!prefix.empty()) known.foreign.push_back(prefix + "ENDPOINTS");
    for (const char* const name :
         {"ENDPOINT", "TIMEOUT", "CACERT", "CERT", "KEY", "SERVER_NAME", "ETCD_CAFILE", "ETCD_CERTFILE", "ETCD_KEYFILE", "CONNECTION"})
      known.foreign.push_back(prefix + name);
  }
  return sources;
}

/// "--group", "LOCKSMITHD_GROUP" or "FILE:LINE: group".
std::string origin_of(const std::string& name, const command_line::Settings& used) {
  const auto found = used.find(name);
  return found == used.end() ? "--" + name : found->second.place;
}

/// Its two halves are read together.
Result<void> set_window(Options& options, const CommandLine& line, const command_line::Settings& used) {
  const bool has_start = line.given.contains("window-start");
  const std::string start = origin_of("window-start", used), length = origin_of("window-length", used);
  if (has_start != line.given.contains("window-length"))
    return fail(Errc::invalid_argument,
                "a window needs both a start and a length, but only " + (has_start ? start : length) + " is set");
  if (!has_start) return {};
  auto window = parse_window(line.given.at("window-start").back(), line.given.at("window-length").back());
  if (!window) return fail(Errc::invalid_argument, start + ", " + length + ": " + window.error().context);
  options.agent.windows = {std::move(*window)};
  return {};
}

/// These name things outside the program. A bad value has the exit code of a failed start, not that of a usage error.
bool names_a_resource(const std::string& option) {
  return option == "group" || option == "zone" || option == "state-dir" || option == "steps-dir" || option.ends_with("-id-file");
}

Result<Options> assemble(const CommandLine& line, const command_line::Settings& used) {
  Options options;
  program::ConnectionFlags connection = line.connection;
  // Settings of locksmith 0.6 may mix the schemes. One https endpoint then means TLS to all.
  if (connection.endpoints.find("https://") != std::string::npos)
    for (std::size_t at; (at = connection.endpoints.find("http://")) != std::string::npos;) connection.endpoints.insert(at + 4, "s");
  auto client = program::client_options(connection, "locksmithd");
  if (!client) return fail(Errc::invalid_argument, command_line::with_place(used, client.error().context));
  options.client = std::move(*client);
  // An empty --ca-file means TLS with the system's CA certificates.
  if (!options.client.tls && line.app.count("--ca-file") > 0)
    options.client.tls = TlsOptions{{}, {}, {}, line.connection.server_name};
  for (const Spec& spec : table()) {
    const auto given = line.given.find(spec.name);
    if (given == line.given.end()) continue;
    if (const auto set = spec.set(options, given->second); !set)
      return fail(names_a_resource(spec.name) ? Errc::io_error : Errc::invalid_argument,
                  origin_of(spec.name, used) + ": " + set.error().context);
  }
  if (const auto set = set_window(options, line, used); !set) return fail(set.error());
  if (options.agent.check_pause < milliseconds(10)) return fail(Errc::invalid_argument, "--check-interval: must be at least 10ms");
  if (options.agent.presence_ttl < seconds(2)) return fail(Errc::invalid_argument, "--presence-ttl: must be at least 2s");
  return options;
}

Parsed usage_error(const std::string& text) { return {std::nullopt, "locksmithd: " + text + "\n", 2}; }
Parsed failed_start(const std::string& text) { return {std::nullopt, "locksmithd: " + text + "\n", 1}; }

}  // namespace

CommandLine::CommandLine()
    : app("Reboot this machine when needed, coordinating with its group so that only a few machines are down at once.\n"
          "Each flag can also be set in the environment (LOCKSMITHD_HEALTH_HOLD for --health-hold) or in the --config file.",
          "locksmithd") {
  app.add_option("--config", config, "Settings file: TOML with flag names as keys, or NAME=VALUE lines")->type_name("FILE");
  app.add_option("--environment-file", environment_file,
                 "File of NAME=VALUE lines for variables that the environment does not set; ignored if missing")
      ->type_name("FILE");
  program::add_connection_flags(app, connection, {.variable_prefix = "LOCKSMITHD_", .file_names = true, .with_zone = false});
  std::string heading;
  const auto add = [&](const std::string& name, const std::string& type, const std::string& help, Values familiar) {
    if (headings.contains(name)) heading = headings.at(name);
    CLI::Option* const option = app.add_option_function<Values>(
        "--" + name, [this, name](const Values& values) { given[name] = values; }, help);
    option->type_name(type)->group(heading)->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    if (familiar.empty()) return;
    familiar.insert(familiar.begin(), command_line::variable_name("LOCKSMITHD_", name));
    command_line::hide_aliases(command_line::set_variables(option, familiar));
  };
  for (const Spec& spec : table()) add(spec.name, spec.value, spec.help, spec.familiar);
  heading = headings.at("strategy");
  add("window-start", "[DAYS ]HH:MM", "Start of this machine's reboot window, such as 'Mon,Thu 02:00' (default: any time)",
      {"LOCKSMITHD_REBOOT_WINDOW_START", "REBOOT_WINDOW_START"});
  add("window-length", "DURATION", "Length of this machine's reboot window, such as 1h30m",
      {"LOCKSMITHD_REBOOT_WINDOW_LENGTH", "REBOOT_WINDOW_LENGTH"});
  app.footer(
      "Examples:\n"
      "  locksmithd --endpoints 10.0.0.1:7400,10.0.0.2:7400 --group web\n"
      "  locksmithd --window-start 'Mon,Thu 02:00' --window-length 1h30m --pre-hook /usr/local/bin/drain");
  app.set_version_flag("--version", "locksmithd " CONCLAVE_VERSION, "Print the version and exit");
}

Parsed parse_options(const std::vector<std::string>& arguments, const Environment& environment) {
  CommandLine line;
  command_line::Sources sources = sources_of(environment);
  command_line::FileExtras extras;
  try {
    command_line::parse(line.app, arguments, sources, extras);
  } catch (const CLI::CallForHelp&) {
    return {std::nullopt, line.app.help(), 0};
  } catch (const CLI::CallForVersion& text) {
    return {std::nullopt, std::string(text.what()) + "\n", 0};
  } catch (const CLI::FileError& error) {
    return usage_error(error.what());
  } catch (const CLI::ParseError& error) {
    return usage_error(command_line::explain(line.app, error) + "; see 'locksmithd --help'");
  }
  auto options = assemble(line, sources.used);
  if (!options) return (options.error().code == Errc::io_error ? failed_start : usage_error)(options.error().context);
  // Often a template's mistake. In the default group this machine could reboot at the same time as the others of its real group.
  if (!line.given.contains("group") && environment("LOCKSMITHD_GROUP") == "")
    return failed_start("LOCKSMITHD_GROUP is empty: name a group, or unset it for the group 'default'");
  return {std::move(*options), {}, 0, std::move(extras)};
}

}  // namespace conclave::locksmith::daemon
