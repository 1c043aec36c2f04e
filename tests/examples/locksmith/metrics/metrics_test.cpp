#include <set>

#include "cluster.hpp"
#include "conclave/locksmith_metrics/daemon_metrics.hpp"
#include "conclave/locksmith_metrics/group_metrics.hpp"
#include "conclave/test/catch.hpp"
#include "raw_http.hpp"

using namespace conclave;
using namespace conclave::locksmith;

namespace {

constexpr WallMillis scrape_time = 2'000'000;

GroupView idle_group(int size) {
  GroupView view;
  view.name = "web";
  for (int i = 0; i < size; ++i) {
    MachineView& machine = view.machines.emplace_back();
    machine.id = std::to_string(1000 + i);
    machine.host = "web-" + std::to_string(i);
    machine.presence.emplace().state = "idle";
  }
  return view;
}

bool has_text(const std::string& page, const std::string& text) { return page.find(text) != std::string::npos; }

std::string scrape(const metrics::DaemonMetrics& daemon) {
  test::RawHttp client(daemon.port());
  return client.ask(test::http_request("GET", "/metrics")).body;
}

}  // namespace

TEST_CASE("the metrics of a group name each machine with its need, cause and stage") {
  GroupView view = idle_group(3);
  view.policy.paused = true;
  view.policy.unhealthy_max = Amount{};
  view.machines[0].presence = Presence{"web-0", "b", "checking", "member n1 is down", false, 1, true, 0, "cluster"};
  view.slots.emplace_back().claim.machine = "1000";
  view.slots.back().claim.deadline = scrape_time - 1;
  view.machines[1].presence = Presence{"a\"b\n", "b", "waiting", "", true, 1, false, 1'500'000, "window"};
  view.machines[2].presence.reset();
  http::MetricsPage page;
  metrics::add_group(page, "web", view, scrape_time);
  const std::string text = page.render();
  for (const std::string line : {
           R"(locksmith_group_frozen{group="web"} 1)",
           R"(locksmith_group_paused{group="web"} 1)",
           R"(locksmith_group_overdue{group="web"} 1)",
           R"(locksmith_group_unhealthy{group="web"} 2)",
           R"(locksmith_group_need_reboot{group="web"} 1)",
           R"(locksmith_machine_blocked{group="web",machine="1000",host="web-0",cause="cluster"} 1)",
           R"(locksmith_machine_holds_slot{group="web",machine="1000",host="web-0"} 1)",
           R"(locksmith_machine_needs_operator{group="web",machine="1000",host="web-0"} 1)",
           R"(locksmith_machine_reboot_needed_since_timestamp_seconds{group="web",machine="1001",host="a\"b\n"} 1500)",
           R"(locksmith_machine_reporting{group="web",machine="1002",host="web-2"} 0)",
           R"(locksmith_machine_stage{group="web",machine="1002",host="web-2",stage="away"} 1)",
       }) {
    INFO(line << " in\n" << text);
    CHECK(has_text(text, line + "\n"));
  }
}

TEST_CASE("a daemon exports a bounded number of machines, and together the daemons name every one that is down") {
  GroupView view = idle_group(100);
  CHECK(metrics::select_neighbours(machine_statuses(view, scrape_time), "1050").size() == 1);
  for (std::size_t i = 0; i < view.machines.size(); ++i) {
    view.machines[i].presence->needed_since = 1;
    if (i % 3 == 1) view.machines[i].presence.reset();
  }
  view.slots.emplace_back().claim.machine = "1051";
  view.machines[51].presence->blocked_by = "health";
  const auto all = machine_statuses(view, scrape_time);
  std::set<std::string> named;
  for (const MachineStatus& daemon : all) {
    if (!daemon.is_reporting) continue;
    const auto selected = metrics::select_neighbours(all, daemon.id);
    REQUIRE(selected.size() == metrics::neighbours_max + 1);
    CHECK(selected[0].id == daemon.id);
    CHECK(selected[daemon.id == "1051" ? 0 : 1].id == "1051");
    for (const MachineStatus& machine : selected) named.insert(machine.id);
  }
  CHECK(named.size() == all.size());
}

TEST_CASE("a daemon's scrape says that the cluster is down, also while it has a large group cached") {
  test::Cluster cluster(1);
  Client client = cluster.client();
  Txn known;
  for (int i = 0; i < 120; ++i) {
    PutOp put;
    put.key = "/conclave/reboot/large//known/m" + std::to_string(i);
    put.value = "{}";
    known.then(put);
  }
  REQUIRE(client.txn(known));
  const auto daemon = metrics::DaemonMetrics::open("127.0.0.1:0", client, "large", "m7");
  REQUIRE(daemon);
  REQUIRE(test::await(seconds(30), [&] { return has_text(scrape(**daemon), "locksmith_group_machines{group=\"large\"} 120\n"); }));
  cluster.kill(0);
  const std::string text = scrape(**daemon);
  INFO(text);
  CHECK(has_text(text, "locksmith_up 0\n"));
  CHECK(has_text(text, "locksmith_group_up{group=\"large\"} 0\n"));
  CHECK_FALSE(has_text(text, "locksmith_machine_"));
  CHECK_FALSE(has_text(text, "locksmith_group_frozen"));

  CHECK(metrics::DaemonMetrics::open("nowhere", client, "large", "m7").error().context.starts_with("--metrics: "));
  CHECK_FALSE(metrics::DaemonMetrics::open("127.0.0.1:" + std::to_string((*daemon)->port()), client, "large", "m7"));
}

TEST_CASE("the metrics name a trial with its end and its waiters, and count no action as a needed reboot") {
  GroupView view = idle_group(3);
  view.machines[0].presence.value().version = actions_version;
  view.machines[0].trial = Trial{.run = 7, .began = 1000, .ends = 2'500'000};
  Presence& waiting = view.machines[1].presence.value();
  waiting.state = "queueing";
  waiting.blocked_by = "queue";
  waiting.needed_since = 1000;
  waiting.action = "deploy 1.4";
  Claim& claim = view.waiters.emplace_back().claim;
  claim.machine = "1001";
  claim.reason = waiting.action;
  claim.run = 7;
  claim.at = claim.changed_at = 1000;
  http::MetricsPage page;
  metrics::add_group_for(page, "web", view, "1002", scrape_time);
  const std::string text = page.render();
  INFO(text);
  for (const std::string line : {
           R"(locksmith_machine_on_trial{group="web",machine="1000",host="web-0"} 1)",
           R"(locksmith_machine_on_trial{group="web",machine="1001",host="web-1"} 0)",
           R"(locksmith_machine_trial_end_timestamp_seconds{group="web",machine="1000",host="web-0"} 2500)",
           R"(locksmith_machine_blocked{group="web",machine="1001",host="web-1",cause="trial"} 1)",
           R"(locksmith_machine_awaits_trial{group="web",machine="1001",host="web-1",of="web-0"} 1)",
           R"(locksmith_machine_action{group="web",machine="1001",host="web-1",action="deploy 1.4"} 1)",
           R"(locksmith_group_need_reboot{group="web"} 0)",
       })
    CHECK(has_text(text, line + "\n"));
  CHECK_FALSE(has_text(text, "locksmith_machine_reboot_needed_since"));
}

TEST_CASE("a regressed machine is exported by its neighbours, and freezes the group") {
  GroupView view = idle_group(2);
  view.machines[1].presence->failing = "web is down";
  view.machines[1].presence->regressed = true;
  http::MetricsPage page;
  metrics::add_group_for(page, "web", view, "1000", scrape_time);
  const std::string text = page.render();
  CHECK(has_text(text, R"(locksmith_group_frozen{group="web"} 1)"));
  CHECK(has_text(text, R"(locksmith_machine_failing{group="web",machine="1000",host="web-0"} 0)"));
  CHECK(has_text(text, R"(locksmith_machine_regressed{group="web",machine="1001",host="web-1"} 1)"));
}
