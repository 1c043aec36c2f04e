#include "conclave/locksmith_core/machine_status.hpp"

#include <array>
#include <fstream>
#include <sstream>

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::locksmith;

namespace {

constexpr WallMillis status_time = 1'000'000;

Presence& add_reporting(GroupView& view, const std::string& id, const std::string& stage) {
  MachineView& machine = view.machines.emplace_back();
  machine.id = id;
  machine.host = "host-" + id;
  machine.presence.emplace();
  machine.presence->state = stage;
  machine.presence->since = 500;
  return *machine.presence;
}

Claim& add_holder(GroupView& view, const std::string& id) {
  Claim& claim = view.slots.emplace_back().claim;
  claim.machine = id;
  return claim;
}

MachineStatus only_status(const GroupView& view) {
  const auto statuses = machine_statuses(view, status_time);
  REQUIRE(statuses.size() == 1);
  return statuses.front();
}

std::vector<std::string> cells_of(const std::string& row) {
  std::vector<std::string> cells;
  std::istringstream stream(row);
  for (std::string cell; std::getline(stream >> std::ws, cell, '|');) {
    cell.erase(cell.find_last_not_of(' ') + 1);
    cells.push_back(cell == "-" ? "" : cell);
  }
  return cells;
}

GroupView view_of_row(const std::vector<std::string>& cells) {
  const auto has = [&](const char* fact) { return cells[2].find(fact) != std::string::npos; };
  GroupView view;
  Presence& presence = add_reporting(view, "a", cells[0]);
  presence.blocked_by = cells[1];
  presence.healthy = !has("unhealthy");
  presence.regressed = has("regressed");
  presence.needs_person = has("operator");
  if (has("suspect")) presence.suspect = "web fails";
  if (has("recent")) presence.since = status_time;
  presence.awaits_reboot = has("awaits");
  view.machines[0].last_unhealthy = presence;
  if (cells[0].empty()) view.machines[0].presence.reset();
  if (has("slot")) add_holder(view, "a").deadline = has("overdue") ? status_time - 1 : 0;
  if (has("wish")) view.wishes.push_back({"a", {}, {}});
  if (has("strict")) view.policy.unhealthy_max = Amount{};
  view.policy.paused = has("paused");
  return view;
}

}  // namespace

TEST_CASE("a machine's status is what the table says") {
  const std::array<std::string, 4> outlooks{"ordinary", "starting", "obstructed", "stuck"};
  const std::array<std::string, 6> remedy_names{"reboot", "retry", "accept", "evict", "forget", "resume"};
  std::ifstream table(CONCLAVE_TEST_DIR "/machine_statuses.txt");
  REQUIRE(table.is_open());
  for (std::string row; std::getline(table, row);) {
    if (row.empty() || row.starts_with('#')) continue;
    INFO(row);
    const std::vector<std::string> cells = cells_of(row);
    REQUIRE(cells.size() == 6);
    const MachineStatus status = only_status(view_of_row(cells));
    std::string remedies;
    for (const Remedy remedy : status.remedies)
      remedies += (remedies.empty() ? "" : " ") + remedy_names.at(static_cast<std::size_t>(remedy));
    CHECK(status.stage_name == (cells[0].empty() ? "away" : cells[0]));
    CHECK(status.cause_name == cells[3]);
    CHECK(outlooks.at(static_cast<std::size_t>(status.outlook)) == cells[4]);
    CHECK(remedies == cells[5]);
  }
}

TEST_CASE("accepting the group covers what fails since a reboot, but no machine that may be starting") {
  const auto status = [](const std::string& row) { return only_status(view_of_row(cells_of(row))); };
  for (const char* const row : {"idle|-|regressed", "-|-|regressed", "idle|-|suspect", "verifying|health|slot"}) {
    INFO(row);
    CHECK(is_accepted_with_group(status(row)));
    CHECK(needs_acceptance(status(row)).value());
  }
  for (const char* const row : {"idle|-|unhealthy", "-|-|slot", "checking|-|slot unhealthy", "checking|health|slot recent"}) {
    INFO(row);
    CHECK_FALSE(is_accepted_with_group(status(row)));
  }
}

TEST_CASE("a machine's status has the need and the cause that its daemon reports") {
  GroupView view;
  Presence& presence = add_reporting(view, "a", "waiting");
  presence.needed_since = 100;
  presence.blocked_by = "gate";
  const MachineStatus status = only_status(view);
  CHECK(status.is_waiting());
  CHECK(status.needed_since == 100);
  CHECK(status.is_blocked_by({Cause::gate}));
  CHECK(status.stage == Stage::waiting);
  CHECK(status.name() == "host-a");
}

TEST_CASE("a presence has awaits_reboot also if it is false, because programs of 0.6.0 test for the field") {
  Presence presence;
  CHECK(to_json(presence).contains(R"("awaits_reboot":false)"));
  presence.awaits_reboot = true;
  CHECK(presence_from_json(to_json(presence)) == presence);
}

TEST_CASE("a freeze is the cause of those queued machines that it holds back") {
  GroupView view;
  view.policy.unhealthy_max = Amount{};
  add_reporting(view, "a", "queueing").healthy = false;
  add_reporting(view, "b", "queueing");
  for (MachineView& machine : view.machines) machine.presence->blocked_by = "queue";
  CHECK(machine_statuses(view, status_time)[0].is_blocked_by({Cause::queue}));
  CHECK(machine_statuses(view, status_time)[1].is_blocked_by({Cause::frozen}));
}

TEST_CASE("a holder that is down is blocked only once it is overdue") {
  GroupView view;
  Claim& claim = add_holder(view, "a");
  CHECK(only_status(view).cause_name.empty());
  claim.deadline = status_time - 1;
  CHECK(only_status(view).cause_name == "overdue");
  view.machines.emplace_back().id = "a";
  CHECK(only_status(view).cause_name == "away");
}

TEST_CASE("a pause stops a holder only while its daemon will check again") {
  for (const std::string stage : {"admitting", "draining", "warning", "undoing", "confirming", "rebooting", "checking", "idle"}) {
    GroupView view;
    add_reporting(view, "a", stage);
    add_holder(view, "a");
    const bool is_stopped = stage == "admitting" || stage == "draining" || stage == "warning" || stage == "undoing";
    INFO(stage);
    CHECK(is_past_pausing(only_status(view)) == !is_stopped);
  }
}

TEST_CASE("a name means an id first, then a unique host name, then a pending request") {
  GroupView view;
  add_reporting(view, "a", "idle");
  add_reporting(view, "b", "idle").host = "renamed";
  view.wishes = {{"host-a", {}, {}}, {"future", {}, {}}};
  CHECK(resolve_machine(view, "host-a").value() == "a");
  CHECK(resolve_machine(view, "renamed").value() == "b");
  CHECK(resolve_machine(view, "future").value() == "future");
  CHECK(resolve_machine(view, "typo").error().code == Errc::key_not_found);
  add_holder(view, "c").host = "renamed";
  CHECK(resolve_machine(view, "renamed").error().context.ends_with("b, c"));
  add_holder(view, "renamed");
  CHECK(resolve_machine(view, "renamed").value() == "renamed");
}
