#include "conclave/program/environment_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "conclave/command_line/file_extras.hpp"
#include "conclave/program/connection.hpp"

namespace conclave::program {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view environment_option = "--environment-file";

/// The settings that hold flags: "global-flags" for GLOBAL_FLAGS, "agent-flags" for AGENT_FLAGS, and so on.
Words flags_settings(const EnvironmentFileOptions& options) {
  Words settings{"global-flags"};
  for (const std::string& verb : options.verbs) settings.push_back(verb + "-flags");
  return settings;
}

command_line::KnownSettings known_settings(const EnvironmentFileOptions& options, const std::string& verb) {
  command_line::KnownSettings known{
      .flags = {"endpoints", "timeout", "cacert", "cert", "key", "server-name", "user", "password-file", "zone", "connection"},
      .prefix = "CONCLAVE_",
      // These are too common to be taken for misspellings.
      .foreign = {"TIMEOUT", "CACERT", "CERT", "KEY", "SERVER_NAME", "USER", "ZONE", "CONNECTION"}};
  known.flags.insert(known.flags.end(), options.own_flags.begin(), options.own_flags.end());
  for (const std::string& setting : flags_settings(options)) {
    known.flags.push_back(setting);
    known.also.emplace_back(command_line::variable_name("", setting), setting);
  }
  // Several services share the file, and a mistake in the flags of one must not stop the others.
  const bool is_service = std::ranges::find(options.verbs, verb) != options.verbs.end();
  for (const std::string& other : options.verbs)
    if (is_service && other != verb) known.foreign.push_back(command_line::variable_name("", other + "-flags"));
  return known;
}

bool is_forbidden(const std::string& path) { return !std::ifstream(path).is_open() && errno == EACCES; }

std::string environment_path_in(const Words& words) {
  for (std::size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (words[i] == environment_option && i + 1 < words.size()) return words[i + 1];
    if (words[i].starts_with(std::string(environment_option) + "=")) return words[i].substr(environment_option.size() + 1);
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

/// Splits as systemd splits $NAME: at blanks outside of quotes. A backslash makes text of a blank or a quote that would otherwise
/// count, except within single quotes. Unlike in systemd, other backslashes stay, because a flag's value may be a command.
Words split_flags(const std::string& text) {
  Words words;
  bool is_open = false;
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quote == 0 && (c == ' ' || c == '\t' || c == '\n')) {
      is_open = false;
      continue;
    }
    if (!is_open) words.emplace_back();
    is_open = true;
    if (c == '\\' && quote != '\'' && i + 1 < text.size()) {
      const char next = text[++i];
      if (std::string_view(quote == 0 ? " \t\"'" : "\"").find(next) == std::string_view::npos) words.back() += c;
      words.back() += next;
      continue;
    }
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

void add_environment_file(CLI::App& app, std::string& path) {
  app.add_option(std::string(environment_option), path,
                 "Read NAME=VALUE lines for variables that are not set in the environment; a missing file is ignored")
      ->type_name("FILE");
}

Result<void> load_environment_file(const EnvironmentFileOptions& options, Words& words, command_line::Sources& sources) {
  const std::string path = environment_path_in(words);
  std::error_code failed;
  if (path.empty() || !std::filesystem::exists(path, failed)) return {};
  command_line::FileExtras extras;
  const auto settings =
      command_line::read_settings(path, command_line::FileKind::variables, known_settings(options, verb_in(words)), extras);
  if (!settings && is_forbidden(path)) {
    print_error(options.program, "cannot read " + path + " (permission denied); using the environment only");
    return {};
  }
  if (!settings) return fail(settings.error());
  sources.environment = [file = *settings](const std::string& name) -> std::optional<std::string> {
    if (auto value = command_line::process_environment(name)) return value;
    for (const auto& [flag, setting] : file)
      if (command_line::variable_name("CONCLAVE_", flag) == name) return setting.values.back();
    return std::nullopt;
  };
  for (const std::string& setting : flags_settings(options)) {
    const auto found = settings->find(setting);
    // systemd has expanded a variable that is set.
    if (found == settings->end() || std::getenv(command_line::variable_name("", setting).c_str()) != nullptr) continue;
    const Words more = split_flags(found->second.values.back());
    const bool is_global = setting == "global-flags";
    if (is_global || verb_in(words) + "-flags" == setting)
      words.insert(is_global ? words.begin() : words.end(), more.begin(), more.end());
  }
  // The flags are used up. A command that runs this program again would take them for expanded by systemd, and lose them.
  for (const std::string& setting : flags_settings(options)) extras.variables.erase(command_line::variable_name("", setting));
  command_line::apply_extras(options.program, extras);
  return {};
}

}  // namespace conclave::program
