#pragma once

#include <deque>
#include <fstream>

#include "bench.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::test {

/// Machines m0, m1, ... whose daemons report. Each has the action `deploy`, which appends its arguments to the file `calls`, and
/// then runs the machine's script `apply` or `revert`, if there is one.
struct Rollout : Bench {
  void start(int count, std::vector<std::string> flags = {}) {
    const std::filesystem::path actions = cluster.directory() / "actions";
    std::filesystem::create_directories(actions);
    script(actions / "deploy",
           "cd '" + cluster.directory().string() + "'/$LOCKSMITH_MACHINE\necho \"$1 $2\" >>calls\n[ ! -e $1 ] || . ./$1");
    flags.insert(flags.end(), {"--actions-dir", actions.string()});
    for (int i = 0; i < count; ++i) machines.emplace_back(machine("m" + std::to_string(i), flags)).start();
    REQUIRE(eventually([&] { return std::ranges::count_if(view().machines, &locksmith::MachineView::is_healthy) == count; }));
  }
  void use_three_slots_and_the_defaults() {
    REQUIRE(group.replace({}, "test"));
    REQUIRE(group.set_max(3, "test"));
  }
  static void script(const std::filesystem::path& path, const std::string& text) {
    std::ofstream(path) << "#!/bin/sh\n" << text << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }
  static bool eventually(const std::function<bool()>& condition) { return await(std::chrono::seconds(30), condition); }

  [[nodiscard]] locksmith::GroupView view() { return group.status().value(); }
  [[nodiscard]] locksmith::Presence report_of(const std::string& id) {
    const locksmith::GroupView now = view();
    return machine_of(now, id)->presence.value_or(locksmith::Presence{});
  }
  /// Returns the machine that asks for its reboot next, once that is back and has released its slot.
  FakeMachine& reboot_next() {
    FakeMachine* next = nullptr;
    REQUIRE(eventually([&] {
      for (FakeMachine& one : machines)
        if (one.asked_to_reboot()) next = &one;
      return next != nullptr;
    }));
    next->reboot_if_asked();
    REQUIRE(eventually([&] { return !has_slot(next->id()); }));
    return *next;
  }

  std::deque<FakeMachine> machines;
};

}  // namespace conclave::test
