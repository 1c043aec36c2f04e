#include "live_group.hpp"

#include <algorithm>
#include <fstream>
#include <iterator>

#include "conclave/test/catch.hpp"

namespace conclave::locksmith::test {
namespace {

constexpr const char* deploy_script = R"sh(#!/bin/sh
cd "$(dirname "$0")/.." || exit
printf '%s\n' "$*" >>calls
for _ in $(seq 1200); do [ -e "hold-$1" ] || break; sleep 0.05; done
[ "$1" = apply ] && [ -e breaks ] && touch unwell
[ "$1" = revert ] && rm -f unwell
[ ! -e "fail-$1" ]
)sh";

/// So that nothing asks the system's own logind.
std::string absent_bus(const std::filesystem::path& directory) {
  return "DBUS_SYSTEM_BUS_ADDRESS=unix:path=" + (directory / "no-bus").string();
}

}  // namespace

LiveGroup::LiveGroup(const std::vector<std::string>& ids) {
  REQUIRE(desk.run({"group", "set", "trial=0s"}).code == 0);
  for (const std::string& id : ids) {
    conclave::test::FakeMachine& machine = machines.emplace_back(members, members.directory(), id);
    const std::filesystem::path actions = machine.directory() / "actions";
    std::filesystem::create_directory(actions);
    std::ofstream(actions / "deploy") << deploy_script;
    std::filesystem::permissions(actions / "deploy", std::filesystem::perms::owner_all);
    machine.set_flags(
        {"--actions-dir", actions, "--gate-command", "test ! -e '" + (machine.directory() / "gate-closed").string() + "'"});
    machine.set_environment({absent_bus(machine.directory())});
    machine.start();
  }
  for (const conclave::test::FakeMachine& machine : machines) REQUIRE(reaches(machine, "idle", nullptr));
}

Ran LiveGroup::run_on(const conclave::test::FakeMachine& machine, const std::vector<std::string>& words) const {
  std::vector<std::string> command =
      desk.command({"-machine", machine.id(), "-boot", "boot-" + std::to_string(machine.reboots() + 1)});
  command.front() = "root";
  command.insert(command.begin(), {"/usr/bin/env", absent_bus(machine.directory()), conclave::test::program("locksmithctl_as")});
  command.insert(command.end(), words.begin(), words.end());
  return conclave::test::run(command);
}

bool LiveGroup::reaches(const conclave::test::FakeMachine& machine, const std::string& state, const Json& blocked_by) const {
  return conclave::test::await(patience, [&] {
    const Json listed = Json::parse(desk.run({"machines", "--json"}).out);
    return std::ranges::any_of(listed["machines"], [&](const Json& one) {
      return one["machine"] == machine.id() && one["state"] == state && one["blocked_by"] == blocked_by;
    });
  });
}

Background::Background(const Desk& desk, const std::vector<std::string>& words)
    : process_(desk.command(words), scratch_.path() / "output") {}

std::string Background::output() const {
  std::ifstream file(scratch_.path() / "output");
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

bool Background::prints(const std::string& text) const {
  const bool is_there = conclave::test::await(patience, [&] { return has(output(), text); });
  if (!is_there) UNSCOPED_INFO(output());
  return is_there;
}

}  // namespace conclave::locksmith::test
