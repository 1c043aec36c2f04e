#include "command_line.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace conclave::scheduler {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view option = "--environment-file";

/// A variable that holds flags, which the systemd units put on the command line.
struct FlagsVariable {
  const char* name;
  const char* setting;
  std::string_view verb;  ///< empty: the flags are global
};
constexpr FlagsVariable flags_variables[] = {{"GLOBAL_FLAGS", "global-flags", ""},
                                             {"AGENT_FLAGS", "agent-flags", "agent"},
                                             {"SCHEDULER_FLAGS", "scheduler-flags", "scheduler"},
                                             {"API_FLAGS", "api-flags", "api"}};

command_line::KnownSettings known_settings() {
  command_line::KnownSettings known{
      .flags = {"endpoints", "scheduler", "timeout", "cacert", "cert", "key", "server-name", "user", "password-file", "zone"},
      .prefix = "CONCLAVE_",
      .foreign = {"TIMEOUT", "CACERT", "CERT", "KEY", "SERVER_NAME", "USER", "ZONE"}};  // too common to be taken for misspellings
  for (const FlagsVariable& one : flags_variables) {
    known.flags.emplace_back(one.setting);
    known.also.emplace_back(one.name, one.setting);
  }
  return known;
}

bool is_forbidden(const std::string& path) { return !std::ifstream(path).is_open() && errno == EACCES; }

std::string path_in(const Words& words) {
  for (std::size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (words[i] == option && i + 1 < words.size()) return words[i + 1];
    if (words[i].starts_with(std::string(option) + "=")) return words[i].substr(option.size() + 1);
  }
  return {};
}

/// The first word that is neither a flag nor a flag's value.
std::string verb_in(const Words& words) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (!words[i].starts_with('-')) return words[i];
    if (words[i] != "--json" && words[i].find('=') == std::string::npos) ++i;
  }
  return {};
}

/// Splits as systemd splits $NAME: at blanks outside of quotes.
Words split(const std::string& text) {
  Words words;
  bool is_open = false;
  char quote = 0;
  for (const char c : text) {
    if (quote == 0 && (c == ' ' || c == '\t')) {
      is_open = false;
      continue;
    }
    if (!is_open) words.emplace_back();
    is_open = true;
    if (quote == 0 && (c == '"' || c == '\''))
      quote = c;
    else if (c == quote)
      quote = 0;
    else
      words.back() += c;
  }
  return words;
}

}  // namespace

CommandLine::CommandLine()
    : app("Run jobs on a group of machines. Each job runs at least once, and each change of its state happens exactly once.",
          "conclave-scheduler") {
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "conclave-scheduler " CONCLAVE_VERSION, "Print the version and exit");
  app.add_option("-n,--name", flags.scheduler, "Name of the scheduler, if the cluster has several")
      ->type_name("NAME")
      ->envname("CONCLAVE_SCHEDULER")
      ->capture_default_str();
  app.add_flag("--json", flags.json, "Print JSON");
  app.add_option(std::string(option), flags.environment_file,
                 "Read NAME=VALUE lines for variables that are not set in the environment; a missing file is ignored")
      ->type_name("FILE");
  program::add_connection_flags(app, flags.connection);
  add_submit(app, verb);
  add_looking(app, verb);
  add_logs(app, verb);
  add_changing(app, verb);
  add_schedule(app, verb);
  add_scheduler(app, verb);
  add_agent(app, verb);
  add_api(app, verb);
  app.footer(
      "A DURATION is written as 90s, 5m or 1h30m; a bare number is seconds.\n\n"
      "Exit status: 0 success, 1 the request failed (standard error says whether the outcome is unknown), 2 invalid usage or "
      "input, "
      "3 not found, already exists or nothing to do.");
}

Result<void> CommandLine::load_environment_file(Words& words) {
  const std::string path = path_in(words);
  std::error_code failed;
  if (path.empty() || !std::filesystem::exists(path, failed)) return {};
  const auto settings = command_line::read_settings(path, command_line::FileKind::variables, known_settings());
  if (!settings && is_forbidden(path)) {
    program::print_error(app.get_name(), "cannot read " + path + " (permission denied); using the environment only");
    return {};
  }
  if (!settings) return fail(settings.error());
  sources.environment = [file = *settings](const std::string& name) -> std::optional<std::string> {
    if (auto value = command_line::process_environment(name)) return value;
    for (const auto& [flag, setting] : file)
      if (command_line::variable_name("CONCLAVE_", flag) == name) return setting.values.back();
    return std::nullopt;
  };
  for (const FlagsVariable& one : flags_variables) {
    const auto found = settings->find(one.setting);
    if (found == settings->end() || std::getenv(one.name) != nullptr) continue;  // systemd has expanded a variable that is set
    const Words more = split(found->second.values.back());
    const bool is_global = one.verb.empty();
    if (is_global || verb_in(words) == one.verb) words.insert(is_global ? words.begin() : words.end(), more.begin(), more.end());
  }
  return {};
}

}  // namespace conclave::scheduler
