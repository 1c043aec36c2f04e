#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include "commands.hpp"

namespace conclave::ctl {
namespace {

/// Replaces this process with `conclaved --check`.
int run_check(const std::string& directory) {
  std::string program = path_of_conclaved();
  std::string check = "--check";
  std::string flag = "--data-dir=" + directory;
  const std::array<char*, 4> words = {program.data(), check.data(), flag.data(), nullptr};
  ::execvp(program.c_str(), words.data());
  return usage_error("cannot run conclaved to check the data directory: " + std::string(std::strerror(errno)));
}

}  // namespace

std::string path_of_conclaved() {
  std::error_code failed;
  const auto beside = std::filesystem::read_symlink("/proc/self/exe", failed).parent_path() / "conclaved";
  return !failed && std::filesystem::exists(beside, failed) ? beside.string() : "conclaved";
}

void add_check(CLI::App& app, Run& run) {
  auto directory = std::make_shared<std::string>();
  CLI::App* check = app.add_subcommand("check", "Verify the data directory of a stopped member on this machine");
  check->add_option("DIR", *directory, "Data directory of the member (its --data-dir)")->required();
  check->callback([directory, &run] { run = [directory](Session&) { return run_check(*directory); }; });
}

}  // namespace conclave::ctl
