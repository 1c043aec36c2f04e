#include "misread_lines.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace conclave::ctl {
namespace {

/// With these options a verb holds nothing and runs no command.
constexpr auto options_without_command = std::to_array<const char*>({"--show", "--listen", "--resize", "--remove"});

constexpr auto subcommand_words = std::to_array<std::string_view>(
    {"acquire", "delete", "help", "info", "list", "ls", "release", "remove", "resign", "revoke", "show", "status", "unlock"});

void exclude(CLI::App& verb, const char* one, const char* other) {
  CLI::Option* const first = verb.get_option_no_throw(one);
  CLI::Option* const second = verb.get_option_no_throw(other);
  if (first != nullptr && second != nullptr) first->excludes(second);
}

}  // namespace

void exclude_ignored_arguments(CLI::App& verb) {
  for (const char* const option : options_without_command) exclude(verb, option, "COMMAND");
  exclude(verb, "--prefix", "--from-key");
  for (const char* const end : {"END", "--range-end"})
    for (const char* const option : {"--prefix", "--from-key"}) exclude(verb, option, end);
  for (CLI::App* inner : verb.get_subcommands([](CLI::App*) { return true; })) exclude_ignored_arguments(*inner);
}

Result<void> check_lock_name(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App& verb = *app.get_subcommands().front();
  const CLI::Option* const command = verb.get_option_no_throw("COMMAND");
  if (command == nullptr || verb.get_option_no_throw("--show") == nullptr) return {};
  const auto is_given = [&](const char* name) {
    const CLI::Option* const option = verb.get_option_no_throw(name);
    return option != nullptr && option->count() > 0;
  };
  const std::string& name = verb.get_option("NAME")->results().front();
  const auto own_end = words.end() - static_cast<std::ptrdiff_t>(command->count());
  if (!std::ranges::contains(subcommand_words, name) || std::find(words.begin(), own_end, "--") != own_end ||
      std::ranges::any_of(options_without_command, is_given) || is_given("--proclaim"))
    return {};
  const std::string called = "conclavectl " + verb.get_name();
  return fail(Errc::invalid_argument,
              "'" + verb.get_name() + "' has no subcommand '" + name + "'; '" + called +
                  " NAME --show' lists the holders, and 'conclavectl lease revoke LEASE' removes one. If '" + name +
                  "' is the name, write '" + called + " " + name + " -- [COMMAND]'");
}

}  // namespace conclave::ctl
