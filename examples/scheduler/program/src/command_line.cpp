#include "command_line.hpp"

#include <absl/strings/str_join.h>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/environment_file.hpp"

namespace conclave::scheduler {

CommandLine::CommandLine()
    : app("Run jobs on a group of machines. A job runs at least once, or with --attempts 1 at most once.", "conclave-scheduler") {
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "conclave-scheduler " CONCLAVE_VERSION, "Print the version and exit");
  app.add_option("-n,--name", flags.scheduler, "Name of the scheduler, if the cluster has several")
      ->type_name("NAME")
      ->envname("CONCLAVE_SCHEDULER")
      ->capture_default_str();
  app.add_flag("--json", flags.json, "Print JSON");
  program::add_environment_file(app, flags.environment_file);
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

Result<void> CommandLine::load_environment_file(std::vector<std::string>& words) {
  return program::load_environment_file({app.get_name(), {"agent", "scheduler", "api"}, {"scheduler"}}, words, sources);
}

Result<void> CommandLine::check_job_command(const std::vector<std::string>& words) const {
  std::vector<const CLI::App*> verbs{&app};
  while (!verbs.back()->get_subcommands().empty()) verbs.push_back(verbs.back()->get_subcommands().front());
  if (verbs.back()->get_option_no_throw("command") == nullptr) return {};
  // The verbs and a schedule's name come before the command.
  const std::size_t before_command = verbs.size() - (verbs.back()->get_option_no_throw("NAME") == nullptr ? 1 : 0);
  std::size_t plain = 0;
  bool is_after_dashes = false;
  std::vector<std::string> taken;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--" && !std::exchange(is_after_dashes, true)) continue;
    const std::string name = word.substr(0, word.starts_with("--") ? word.find('=') : 2);
    const bool is_flag = !is_after_dashes && name.size() >= 2 && name.front() == '-';
    if (const CLI::Option* const option = is_flag ? command_line::option_of(verbs, name) : nullptr) {
      if (plain > before_command) taken.push_back(name);
      // A cluster without users ignores the login, so nothing else would reveal the misunderstanding.
      if (name == "--user" && flags.connection.password_file.empty())
        print_notice("warning: --user is the login to the cluster; the job runs as the user of its agent");
      if (name == word && option->get_items_expected_max() != 0) ++i;
      continue;
    }
    if (!taken.empty())
      return fail(Errc::invalid_argument, absl::StrJoin(taken, ", ") +
                                              ": in the middle of the job's command; put the options of conclave-scheduler first, "
                                              "then --, then the command");
    ++plain;
  }
  if (!taken.empty())
    print_notice("warning: " + absl::StrJoin(taken, ", ") +
                 ": taken by conclave-scheduler, not passed to the job; put -- before the job's command to pass options to it");
  return {};
}

}  // namespace conclave::scheduler
