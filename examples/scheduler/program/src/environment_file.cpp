#include "environment_file.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "conclave/command_line/settings.hpp"

namespace conclave::scheduler {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view option = "--environment-file";

struct Variable {
  const char* name;
  const char* setting;
  std::string_view service;  ///< whose flags they are
};
constexpr Variable flag_variables[] = {{"GLOBAL_FLAGS", "global-flags", ""},
                                       {"AGENT_FLAGS", "agent-flags", "agent"},
                                       {"SCHEDULER_FLAGS", "scheduler-flags", "scheduler"},
                                       {"API_FLAGS", "api-flags", "api"}};
constexpr Variable plain_variables[] = {{"CONCLAVE_ENDPOINTS", "endpoints", ""},
                                        {"CONCLAVE_SCHEDULER", "scheduler", ""},
                                        {"CONCLAVE_USER", "user", ""},
                                        {"CONCLAVE_PASSWORD_FILE", "password-file", ""}};

command_line::KnownSettings known_settings() {
  command_line::KnownSettings known;
  known.prefix = "CONCLAVE_";
  known.foreign = {"USER"};  // the system's, no misspelt CONCLAVE_USER
  for (const Variable& one : plain_variables) known.flags.emplace_back(one.setting);
  for (const Variable& one : flag_variables) {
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

/// As systemd does with $NAME: at blanks, but for what stands in quotes.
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

Result<std::vector<std::string>> with_environment_file(std::vector<std::string> words) {
  const std::string path = path_in(words);
  std::error_code failed;
  if (path.empty() || !std::filesystem::exists(path, failed)) return words;
  const auto settings = command_line::read_settings(path, command_line::FileKind::variables, known_settings());
  if (!settings && is_forbidden(path)) {
    std::fprintf(stderr, "conclave-scheduler: cannot read %s (permission denied); using the environment only\n",
                 path.c_str());
    return words;
  }
  if (!settings) return fail(settings.error());
  const auto missing = [&](const Variable& one) -> const std::string* {
    const auto found = settings->find(one.setting);
    return found == settings->end() || std::getenv(one.name) != nullptr ? nullptr : &found->second.values.back();
  };
  for (const Variable& one : plain_variables)
    if (const std::string* const value = missing(one)) setenv(one.name, value->c_str(), 1);
  for (const Variable& one : flag_variables) {
    const std::string* const value = missing(one);
    if (value == nullptr) continue;
    const Words more = split(*value);
    const bool is_global = one.service.empty();
    if (is_global || verb_in(words) == one.service) words.insert(is_global ? words.begin() : words.end(), more.begin(), more.end());
  }
  return words;
}

}  // namespace conclave::scheduler
