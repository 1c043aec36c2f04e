#include "conclave/options/options.hpp"

#include <algorithm>

#include "command_line.hpp"
#include "conclave/gateway/etcd_version.hpp"
#include "etcd_translation.hpp"
#include "option_table.hpp"
#include "variables.hpp"

namespace conclave::options {
namespace {

Parsed usage_error(const std::string& text) { return {std::nullopt, "conclaved: " + text + "\n", exit_usage}; }

constexpr const char* help_footer =
    "A DURATION is a number of seconds, or has units, as in 250ms or 1h30m. A SIZE is a number of bytes, or has the unit KiB, MiB, GiB "
    "or TiB. Each option can also be set by a variable, such as CONCLAVED_DATA_DIR for --data-dir. A flag takes precedence over its "
    "variable, and a variable over the --config file.\n"
    "\n"
    "Examples:\n"
    "  # A single member that also serves etcd's API and the dashboard\n"
    "  conclaved --data-dir /var/lib/conclave/data --listen-http 127.0.0.1:2379\n"
    "\n"
    "  # The first of three members\n"
    "  conclaved --name n1 --listen-client 10.0.0.1:7400 --listen-peer 10.0.0.1:7401 \\\n"
    "    --members n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401\n"
    "\n"
    "  # Add a member to that cluster; with the same options it also rejoins after the loss of its disk\n"
    "  conclaved --name n4 --listen-client 10.0.0.4:7400 --listen-peer 10.0.0.4:7401 \\\n"
    "    --members n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401,n4=10.0.0.4:7401\n"
    "\n"
    "  # Take the place of etcd, with its flags and ETCD_* variables\n"
    "  conclaved --as-etcd --name n1 --listen-client-urls http://127.0.0.1:2379";

/// CLI11's callbacks for a switch abort on a value such as "maybe", or skip an empty one. Here both reach the table, which rejects them.
void read_switches(CommandLine& line) {
  for (const OptionSpec& spec : option_table()) {
    const auto& values = line.app.get_option("--" + spec.name)->results();
    if (!spec.value_name.empty() || values.empty()) continue;
    bool on = false;
    line.given[spec.name] = !CLI::detail::lexical_cast(values.back(), on) ? values.back() : on ? "true" : "false";
  }
}

Result<Options> assemble(const std::map<std::string, std::string>& given) {
  Options options;
  for (const OptionSpec& spec : option_table()) {
    const auto found = given.find(spec.name);
    if (found != given.end() && !spec.set(options, found->second).has_value())
      return invalid_value(spec.name, found->second, spec.allowed);
  }
  if (auto completed = complete(options, given); !completed.has_value()) return fail(completed.error());
  return options;
}

/// A line for each option, with tabs between group, name, value, default and help. The man page and the manual are made from it.
std::string option_list() {
  std::string lines;
  for (const OptionSpec& spec : option_table())
    lines += spec.group + '\t' + spec.name + '\t' + spec.value_name + '\t' + spec.default_text + '\t' + spec.help + '\n';
  return lines;
}

/// etcd has options of the same names with values in milliseconds.
std::string hint_for_etcd_value(const std::map<std::string, std::string>& given, const std::string& error) {
  const auto is_wrong = [&](const std::string& name) { return given.contains(name) && error.starts_with("--" + name + ": "); };
  for (const std::string name : {"heartbeat-interval", "election-timeout"})
    if (is_wrong(name) && given.at(name).find_first_not_of("0123456789") == std::string::npos)
      return " (a bare number is seconds; write " + given.at(name) + "ms, or add --as-etcd to take etcd's options)";
  return {};
}

/// In Go, and so in etcd, 0.0.0.0 includes IPv6. This is no error, because a proxy may stand between the two addresses.
void warn_of_unserved_ipv6(const Options& options, std::vector<std::string>& warnings) {
  const auto is_ipv4 = [](const std::string& address) { return address.find_first_not_of("0123456789.") == address.rfind(':'); };
  const auto check = [&](const std::string& advertised, const std::string& first, const std::vector<std::string>& more) {
    if (!advertised.starts_with('[') || !is_ipv4(first) || !std::ranges::all_of(more, is_ipv4)) return;
    warnings.push_back("this member advertises the IPv6 address " + advertised + ", but listens on " + first +
                       ", which accepts only IPv4; listen on [::] to accept both");
  };
  check(options.advertise_peer, options.listen_peer, options.more_peer);
  check(options.advertise_http, options.listen_http, options.more_http);
  if (!options.listen_client.empty()) check(options.advertise_client, options.listen_client, {});
}

Parsed parse_as_etcd(std::span<const std::string> arguments, const std::string& version, std::span<const std::string> environment,
                     const Variables& variables) {
  auto read = read_etcd_arguments(arguments, environment);
  if (!read) return usage_error(read.error().context);
  if (read->text_flag == "--version")  // scripts look for etcd's first line
    return {std::nullopt, "etcd Version: " + std::string(gateway::etcd_version) + "\nconclaved " + version + "\n", 0};
  if (!read->text_flag.empty()) return parse_options({&read->text_flag, 1}, version);
  read->warnings.insert(read->warnings.end(), variables.warnings().begin(), variables.warnings().end());
  const auto origins = variables.add_to(*read);
  if (!origins) return usage_error(origins.error().context);
  const auto translation = EtcdTranslation::of(std::move(*read));
  if (!translation) return usage_error(with_origins(*origins, translation.error().context));
  auto options = assemble(translation->given());
  if (!options) return usage_error(with_origins(*origins, options.error().context));
  translation->adjust(*options);
  std::vector<std::string> warnings = translation->warnings();
  warn_of_unserved_ipv6(*options, warnings);
  return {std::move(*options), {}, 0, std::move(warnings)};
}

}  // namespace

CommandLine::CommandLine(const std::string& version)
    : app("Run a member of a conclave cluster. Without options, run a single member on 127.0.0.1:7400.", "conclaved") {
  app.footer(help_footer);
  app.set_help_flag();  // added below, because the help lists the groups in the order of their first options
  for (const OptionSpec& spec : option_table()) {
    const auto keep = [this, name = spec.name](const std::string& value) { given[name] = value; };
    const std::string help = spec.default_text.empty() ? spec.help : spec.help + " (default: " + spec.default_text + ")";
    if (spec.value_name.empty()) {
      app.add_flag("--" + spec.name, help)->group(spec.group);
      continue;
    }
    CLI::Option* option = app.add_option_function<std::string>("--" + spec.name, keep, help);
    option->type_name(spec.value_name)->group(spec.group);
    if (spec.value_name.front() == '[') option->option_text(spec.value_name)->expected(0, 1)->default_str("true");
  }
  app.add_option("--config", config, "Read options from this TOML file, whose keys are the flags without dashes")
      ->type_name("FILE")
      ->group(basic_group);
  // parse_options() handles the flag before CLI11 runs, so only a form with a value arrives here.
  app.add_flag("--as-etcd")
      ->description("Take etcd's flags and ETCD_* variables, beside the options that etcd does not have")
      ->group(general_group);
  app.add_flag("--list-options", lists_options)->group("");
  app.set_help_flag("-h,--help", "Print this help message and exit")->group(general_group);
  app.set_version_flag("--version", "conclaved " + version, "Print the version and exit")->group(general_group);
}

Parsed parse_options(std::span<const std::string> arguments, const std::string& version, std::span<const std::string> environment) {
  const Variables variables(environment);
  const Result<bool> as_etcd = has_as_etcd(arguments) ? Result<bool>(true) : variables.as_etcd();
  if (!as_etcd) return usage_error(as_etcd.error().context);
  if (*as_etcd) return parse_as_etcd(arguments, version, environment, variables);
  CommandLine line(version);
  command_line::Sources sources{.files = {{"config"}}, .known = {.prefix = variable_prefix}};
  sources.environment = [&variables](const std::string& name) {
    return name == "CONCLAVED_AS_ETCD" ? std::nullopt : variables.find(name);  // it is off
  };
  try {
    command_line::parse(line.app, {arguments.begin(), arguments.end()}, sources);
  } catch (const CLI::CallForHelp&) {
    return {std::nullopt, line.app.help(), 0};
  } catch (const CLI::CallForVersion& text) {
    return {std::nullopt, std::string(text.what()) + "\n", 0};
  } catch (const CLI::ParseError& error) {
    if (const auto of_etcd = explain_etcd_flag(arguments)) return usage_error(*of_etcd);
    return usage_error(command_line::explain(line.app, error) + "; see conclaved --help");
  }
  if (line.lists_options) return {std::nullopt, option_list(), 0};
  if (line.app.count("--as-etcd") != 0) return usage_error("--as-etcd takes no value, and cannot be set in a file");
  read_switches(line);
  auto options = assemble(line.given);
  if (!options.has_value()) {
    const std::string& error = options.error().context;
    return usage_error(with_origins(sources.used, error) + hint_for_etcd_value(line.given, error));
  }
  std::vector<std::string> warnings = unused_etcd_variables(environment);
  warnings.insert(warnings.end(), variables.warnings().begin(), variables.warnings().end());
  warn_of_unserved_ipv6(*options, warnings);
  return {std::move(*options), {}, 0, std::move(warnings)};
}

}  // namespace conclave::options
