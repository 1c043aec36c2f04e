#include "conclave/locksmith_core/machine_status.hpp"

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

}  // namespace

TEST_CASE("a machine's status has the need and the cause that its daemon reports") {
  GroupView view;
  Presence& presence = add_reporting(view, "a", "waiting");
  presence.needed_since = 100;
  presence.blocked_by = "gate";
  const MachineStatus status = only_status(view);
  CHECK(status.is_waiting());
  CHECK(status.needed_since == 100);
  CHECK(status.blocked_by == "gate");
  CHECK(status.name() == "host-a");
}

TEST_CASE("the need and the cause of a 0.2.0 daemon are inferred from its stage") {
  GroupView view;
  Presence& presence = add_reporting(view, "a", "idle");
  CHECK_FALSE(only_status(view).needs_reboot);
  CHECK(only_status(view).blocked_by.empty());
  presence.state = "waiting";
  CHECK(only_status(view).needed_since == 500);
  CHECK(only_status(view).blocked_by == "unknown");
  presence.state = "queueing";
  CHECK(only_status(view).blocked_by == "queue");
  view.policy.paused = true;
  CHECK(only_status(view).blocked_by == "paused");
  presence.state = "checking";
  presence.healthy = false;
  add_holder(view, "a");
  CHECK(only_status(view).blocked_by == "health");
  CHECK_FALSE(only_status(view).needs_reboot);
}

TEST_CASE("the cause of a queued machine follows the group's state, not its daemon's last report") {
  GroupView view;
  add_reporting(view, "a", "queueing").blocked_by = "paused";
  CHECK(only_status(view).blocked_by == "queue");
  view.machines.front().presence->healthy = false;
  view.policy.unhealthy_max = Amount{};
  CHECK(only_status(view).blocked_by == "frozen");
}

TEST_CASE("a holder that is down is blocked only once it is overdue") {
  GroupView view;
  Claim& claim = add_holder(view, "a");
  CHECK(only_status(view).blocked_by.empty());
  claim.deadline = status_time - 1;
  CHECK(only_status(view).blocked_by == "overdue");
  view.machines.emplace_back().id = "a";
  CHECK(only_status(view).blocked_by == "away");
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
