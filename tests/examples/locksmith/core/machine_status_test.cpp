#include "conclave/locksmith_core/machine_status.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <sstream>

#include "conclave/locksmith_core/trial.hpp"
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

Claim& add_waiter(GroupView& view, const std::string& id) {
  Claim& claim = view.waiters.emplace_back().claim;
  claim.machine = id;
  claim.changed_at = 100;
  return claim;
}

void add_on_trial(GroupView& view, const std::string& id, RunId run = 0) {
  add_reporting(view, id, "idle").version = actions_version;
  view.machines.back().trial = Trial{.run = run, .began = 200, .ends = status_time + 5};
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
  const auto has = [&](const char* fact) { return (" " + cells[2] + " ").contains(std::string(" ") + fact + " "); };
  GroupView view;
  Presence& presence = add_reporting(view, "a", cells[0]);
  presence.blocked_by = cells[1];
  presence.healthy = !has("unhealthy");
  presence.regressed = has("regressed");
  presence.needs_person = has("operator");
  if (has("suspect")) presence.suspect = "web fails";
  if (has("recent")) presence.since = status_time;
  presence.awaits_reboot = has("awaits");
  presence.is_recovered = has("recovered");
  presence.needed_since = has("need") ? 100 : 0;
  presence.reverts = has("revert");
  if (has("action") || has("revert")) presence.action = "deploy";
  presence.version = has("older") ? 0 : actions_version;
  presence.boot = has("rebooted") ? "2" : "1";
  view.machines[0].last_unhealthy = presence;
  if (cells[0].empty()) view.machines[0].presence.reset();
  if (has("slot")) {
    Claim& claim = add_holder(view, "a");
    claim.deadline = has("overdue") ? status_time - 1 : 0;
    claim.boot = "1";
    claim.by_hand = has("hand");
    claim.by = claim.by_hand ? "ann" : daemon_name;
    claim.regressed = has("claimed");
  }
  if (has("wish")) view.wishes.push_back({"a", {"", "", 0, 0, false, has("override")}, {}});
  if (has("queued")) add_waiter(view, "a").changed_at = has("untried") ? 100 : 0;
  if (has("queued")) add_on_trial(view, "b");
  if (has("strict")) view.policy.unhealthy_max = Amount{};
  view.policy.paused = has("paused");
  return view;
}

}  // namespace

TEST_CASE("a machine's status is what the table says") {
  const std::array<std::string, 4> outlooks{"ordinary", "starting", "obstructed", "stuck"};
  const std::array<std::string, 6> remedy_names{"reboot", "retry", "accept", "evict", "forget", "resume"};
  const std::array<std::string, 4> repairs{"", "queued", "under-way", "verifying"};
  std::ifstream table(CONCLAVE_TEST_DIR "/machine_statuses.txt");
  REQUIRE(table.is_open());
  for (std::string row; std::getline(table, row);) {
    if (row.empty() || row.starts_with('#')) continue;
    INFO(row);
    const std::vector<std::string> cells = cells_of(row);
    REQUIRE(cells.size() == 7);
    const MachineStatus status = machine_statuses(view_of_row(cells), status_time).front();
    std::string remedies;
    for (const Remedy remedy : status.remedies)
      remedies += (remedies.empty() ? "" : " ") + remedy_names.at(static_cast<std::size_t>(remedy));
    CHECK(status.stage_name == (cells[0].empty() ? "away" : cells[0]));
    CHECK(status.cause_name == cells[3]);
    CHECK(outlooks.at(static_cast<std::size_t>(status.outlook)) == cells[4]);
    CHECK(remedies == cells[5]);
    CHECK(repairs.at(static_cast<std::size_t>(status.repair)) == cells[6]);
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
  for (const std::string stage :
       {"admitting", "draining", "warning", "undoing", "confirming", "rebooting", "acting", "checking", "idle"}) {
    GroupView view;
    add_reporting(view, "a", stage);
    add_holder(view, "a");
    const bool is_stopped = stage == "admitting" || stage == "draining" || stage == "warning" || stage == "undoing";
    INFO(stage);
    CHECK(is_past_pausing(only_status(view)) == !is_stopped);
  }
}

TEST_CASE("a hold is no reboot, as long as a daemon reports that obeys it") {
  const auto status = [](const std::string& row) { return only_status(view_of_row(cells_of(row))); };
  const MachineStatus held = status("idle|-|slot hand");
  CHECK(held.detail == "locked by ann");
  CHECK_FALSE(held.is_in_progress());
  CHECK_FALSE(is_past_pausing(held));
  for (const char* const row : {"idle|-|slot hand older", "-|-|slot hand", "idle|-|slot hand rebooted", "rebooting|-|slot hand"}) {
    INFO(row);
    CHECK(is_past_pausing(status(row)));
  }
}

TEST_CASE("an action is no need for a reboot, and hides no request for one") {
  GroupView view = view_of_row(cells_of("queueing|queue|action need"));
  Claim& claim = add_waiter(view, "a");
  claim.run = 7;
  claim.reason = "deploy";
  const MachineStatus status = only_status(view);
  CHECK(status.is_waiting());
  CHECK(status.action == "deploy");
  CHECK_FALSE(status.needs_reboot);
  CHECK(status.needed_since == 0);
  view.wishes.push_back({"a", {}, {}});
  CHECK(only_status(view).needs_reboot);
  CHECK(only_status(view_of_row(cells_of("acting|-|action"))).is_going_down());
}

TEST_CASE("each waiter of a large group awaits the trial that its daemon awaits") {
  GroupView view;
  add_on_trial(view, "first");
  add_on_trial(view, "deployed", 7);
  add_waiter(view, "first");
  add_waiter(view, "deployed").run = 7;
  for (int i = 0; i < 1000; ++i) {
    add_reporting(view, std::to_string(i), "queueing").blocked_by = "queue";
    Claim& claim = add_waiter(view, std::to_string(i));
    claim.run = i % 3 == 0 ? 8 : 0;
    claim.overrides_hold = i % 5 == 0;
    claim.changed_at = i % 7 == 0 ? 0 : 100;
  }
  const Trials trials(view, status_time);
  const auto statuses = machine_statuses(view, status_time);
  for (const WaiterView& waiter : view.waiters) {
    const MachineView* const awaited = trials.awaited_by(waiter.claim);
    const MachineStatus& status = *std::ranges::find(statuses, waiter.claim.machine, &MachineStatus::id);
    INFO(status.id);
    REQUIRE(status.awaited == (awaited == nullptr ? "" : awaited->host));
    REQUIRE(status.cause_name == (awaited == nullptr ? "queue" : "trial"));
  }
  CHECK(statuses.back().is_on_trial);
  CHECK(statuses.back().trial_ends == status_time + 5);
  CHECK(statuses.back().awaited == "host-first");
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
