#include <csignal>

#include "conclave/command_line/output.hpp"
#include "conclave/restore/program.hpp"

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  return conclave::command_line::finish_output("conclave-restore", conclave::restore::run_program(words));
}
