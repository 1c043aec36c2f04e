#include <csignal>

#include "command_line.hpp"
#include "conclave/command_line/output.hpp"
#include "keeper.hpp"
#include "reboot_step.hpp"

using namespace conclave::scheduler;

int main(int argc, char** argv) {
  if (argc >= 2 && std::string(argv[1]) == "keep") return keep(std::vector<std::string>(argv + 2, argv + argc));
  if (argc >= 2 && std::string(argv[1]) == "reboot-step") return run_reboot_step(argc >= 3 ? argv[2] : "");
  std::signal(SIGPIPE, SIG_IGN);
  const std::vector<std::string> typed(argv + 1, argv + argc);
  std::vector<std::string> words = typed;
  CommandLine line;
  if (const auto loaded = line.load_environment_file(words); !loaded) {
    conclave::program::print_error("conclave-scheduler", loaded.error().context);
    return exit_usage;
  }
  try {
    conclave::command_line::parse(line.app, words, line.sources);
  } catch (const CLI::ParseError& error) {
    return conclave::command_line::answer(line.app, error);
  }
  line.warn_of_job_user(typed);
  return conclave::command_line::finish_output("conclave-scheduler", line.verb(line.flags));
}
