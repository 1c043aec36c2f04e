#include <csignal>

#include "command_line.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/program/environment_file.hpp"

using namespace conclave;

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  discovery::CommandLine line;
  std::vector<std::string> words(argv + 1, argv + argc);
  command_line::Sources sources;
  if (const auto loaded = program::load_environment_file({line.app.get_name(), {"agent", "dns", "render"}}, words, sources);
      !loaded) {
    discovery::log_line(loaded.error().context);
    return discovery::exit_usage;
  }
  try {
    command_line::parse(line.app, words, sources);
  } catch (const CLI::ParseError& error) {
    return command_line::finish_output("conclave-discovery", command_line::answer(line.app, error));
  }
  return command_line::finish_output("conclave-discovery", line.verb(line.flags));
}
