#include "command_line.hpp"

#include <algorithm>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/environment_file.hpp"

namespace conclave::scheduler {

CommandLine::CommandLine()
    : app("Run jobs on a group of machines. A job starts at most once, unless it has more --attempts.", "conclave-scheduler") {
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
  // A job's command may have an --environment-file of its own.
  const auto end = words.begin() + static_cast<std::ptrdiff_t>(command_line::options_end(app, words));
  std::vector<std::string> own(words.begin(), end);
  auto loaded = program::load_environment_file({app.get_name(), {"agent", "scheduler", "api"}, {"scheduler"}}, own, sources);
  own.insert(own.end(), end, words.end());
  words = std::move(own);
  return loaded;
}

void CommandLine::warn_of_job_user(const std::vector<std::string>& words) {
  const CLI::App* last = &app;
  while (!last->get_subcommands().empty()) last = last->get_subcommands().front();
  if (last->get_option_no_throw("command") == nullptr || !flags.connection.password_file.empty()) return;
  const auto end = words.begin() + static_cast<std::ptrdiff_t>(command_line::options_end(app, words));
  // A cluster without users ignores the login, so nothing else would reveal the misunderstanding.
  if (std::any_of(words.begin(), end, [](const std::string& word) { return word == "--user" || word.starts_with("--user="); }))
    print_notice("warning: --user is the login to the cluster; the job runs as the user of its agent");
}

}  // namespace conclave::scheduler
