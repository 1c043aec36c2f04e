#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <memory>

#include "commands.hpp"
#include "server_program.hpp"

namespace conclave::ctl {
namespace {

/// conclaved takes over from here.
int run_check(const std::string& directory) {
  std::string program = path_of_conclaved();
  std::string check = "--check";
  std::string flag = "--data-dir=" + directory;
  const std::array<char*, 4> words = {program.data(), check.data(), flag.data(), nullptr};
  ::execvp(program.c_str(), words.data());
  return usage_error("conclaved, which checks the directory, cannot be run: " + std::string(std::strerror(errno)));
}

}  // namespace

void add_check(CLI::App& app, Run& run) {
  auto directory = std::make_shared<std::string>();
  CLI::App* check = app.add_subcommand("check", "Verify the data directory of a stopped member on this machine");
  check->add_option("DIR", *directory, "its --data-dir")->required();
  check->callback([directory, &run] { run = [directory](Session&) { return run_check(*directory); }; });
}

}  // namespace conclave::ctl
