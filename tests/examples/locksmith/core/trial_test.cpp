#include "conclave/locksmith_core/trial.hpp"

#include "conclave/locksmith_core/probation.hpp"
#include "conclave/test/catch.hpp"

/// Whose turn it is: the order of the queue, and the trial of the first machine.
namespace conclave::locksmith {
namespace {

using namespace std::chrono_literals;

constexpr WallMillis turn_time = 1'000'000;

/// Machines a, b and c with three slots. They queue in that order, and all have needed a reboot since the time 100.
struct Turns {
  Turns() {
    view.policy.slots.number = 3;
    for (const char* const id : {"a", "b", "c"}) {
      view.machines.push_back({.id = id, .host = id, .presence = Presence{.version = actions_version}});
      const Claim claim = Need{.needed = true, .since = 100}.claim_of({.machine = id});
      view.waiters.push_back({id, Revision(view.waiters.size() + 1), claim});
    }
  }
  /// The machines that may take a slot.
  [[nodiscard]] std::string admitted() const {
    std::string ids;
    for (const WaiterView& waiter : view.waiters)
      if (judge(view, waiter.key, turn_time).slot) ids += waiter.key;
    return ids;
  }
  Claim& claim(const std::string& id) { return std::ranges::find(view.waiters, id, &WaiterView::key)->claim; }
  /// a leaves the queue, and has this trial.
  MachineView& first_has(Trial trial) {
    view.waiters.erase(view.waiters.begin());
    view.machines.front().trial = trial;
    return view.machines.front();
  }

  GroupView view;
};

/// A machine that has just released the first slot of a rollout.
struct OnTrial {
  OnTrial() { state = probation.release({.goes_first = 0}, 5000); }
  void checks_for(Duration span, Check::Outcome outcome = Check::Outcome::passed) {
    for (const Instant end = now + span; now < end; now += 5s) {
      state = probation.record(state, {Check{.name = "probe", .outcome = outcome, .is_command = true}, discovery}, true, now);
      state = follow_stage(probation.follow_trial(state, length, now, now.time_since_epoch() / 1ms), life, "boot");
    }
  }
  [[nodiscard]] bool has_passed() const { return state.trial.value().has_passed; }

  Probation probation{30s};
  Life life{{}};
  Safeguards state;
  Instant now{};
  Duration length = 15min;
  Check discovery{.name = "step"};
};

}  // namespace

TEST_CASE_METHOD(Turns, "the oldest need goes first, and the head of the queue wakes its machine") {
  view.policy.slots.number = 1;
  CHECK(freeze_notice(view, turn_time).exempt.empty());
  claim("c").needed_since = 50;
  CHECK(admitted() == "c");
  CHECK(freeze_notice(view, turn_time) == FreezeNotice{"", "c"});
  SECTION("unless the policy goes by priority") {
    view.policy.order = Order::priority;
    claim("b").priority = 1;
    CHECK(admitted() == "b");
  }
}

TEST_CASE_METHOD(Turns, "a waiter that goes by arrival is behind all that came before it, whatever its clock says") {
  view.policy.slots.number = 1;
  claim("b") = {.machine = "b", .at = 1};
  CHECK(admitted() == "a");
}

TEST_CASE_METHOD(Turns, "the first machine goes alone, whatever the slots") {
  CHECK(admitted() == "a");
  view.slots.push_back({.key = "slot", .claim = claim("a")});
  view.slots.front().claim.is_first = true;
  view.waiters.erase(view.waiters.begin());
  CHECK(admitted().empty());
  CHECK(judge(view, "b", turn_time).why_not == "waiting for the trial of a");
  view.policy.trial = 0s;
  CHECK(admitted() == "bc");
}

TEST_CASE_METHOD(Turns, "the others go together once it has passed") {
  MachineView& first = first_has({.began = 200});
  CHECK(admitted().empty());
  first.trial->has_passed = true;
  CHECK(admitted() == "bc");
}

TEST_CASE_METHOD(Turns, "a trial counts only for its own rollout") {
  MachineView& first = first_has({.began = 200, .has_passed = true});
  SECTION("not for an update that came later") { claim("b").changed_at = claim("c").changed_at = 201; }
  SECTION("not for a run") { claim("b").run = claim("c").run = 7; }
  SECTION("that of a run not for reboots") { first.trial->run = 7; }
  SECTION("not if its clock was ahead") { first.trial->began = turn_time + 1; }
  CHECK(admitted() == "b");
}

TEST_CASE_METHOD(Turns, "a trial does not hold back what needs none") {
  first_has({.began = 200});
  SECTION("a machine without a daemon") { claim("c") = {.machine = "c"}; }
  SECTION("another rollout") { claim("c").run = 7; }
  SECTION("`locksmithctl reboot`") { claim("c").overrides_hold = true; }
  SECTION("the fix of a regressed machine") { view.machines.back().presence->regressed = true; }
  CHECK(admitted() == "c");
}

TEST_CASE_METHOD(Turns, "the trial of a stopped daemon holds the others back until it would have ended") {
  MachineView& first = first_has({.began = 200, .ends = turn_time + 1});
  first.presence.reset();
  CHECK(admitted().empty());
  first.trial->ends = turn_time;
  CHECK(admitted() == "b");
}

TEST_CASE_METHOD(Turns, "a machine on trial goes down again only if nobody waits for it") {
  view.machines.front().trial = Trial{.began = 50};
  CHECK(admitted().empty());
  view.waiters.resize(1);
  CHECK(admitted() == "a");
}

TEST_CASE_METHOD(OnTrial, "a trial is passed after its time, also with a lost probe") {
  checks_for(5min);
  CHECK(state.trial == Trial{.began = 5000, .ends = 900'000});
  checks_for(5s, Check::Outcome::failed);
  checks_for(9min + 55s);
  CHECK_FALSE(has_passed());
  checks_for(5s);
  CHECK(has_passed());
}

TEST_CASE_METHOD(OnTrial, "a repair, a crash and an acceptance begin the trial again, also after it was passed") {
  checks_for(GENERATE(10min, 20min));
  SECTION("a repair") { checks_for(1min, Check::Outcome::failed); }
  SECTION("a crash") { state = follow_stage(record_boot(state, "another boot"), life, "another boot"); }
  SECTION("an acceptance") {
    checks_for(1min, Check::Outcome::failed);
    state = probation.accept(state, {});
  }
  checks_for(15min);
  CHECK_FALSE(has_passed());
  checks_for(1min);
  CHECK(has_passed());
  CHECK(state.trial->began == 5000);
}

TEST_CASE("a run has a trial only on a machine that has applied it") {
  CHECK_FALSE(Probation(30s).release({.goes_first = 7}, 5000).trial);
  CHECK(Probation(30s).release({.goes_first = 7, .change = {.action = {.run = 7}}}, 5000).trial);
}

TEST_CASE_METHOD(OnTrial, "time in maintenance proves nothing") {
  discovery.in_maintenance = true;
  checks_for(10min);
  SECTION("the trial begins again after it") {
    discovery.in_maintenance = false;
    checks_for(15min);
    CHECK_FALSE(has_passed());
    checks_for(5s);
    CHECK(has_passed());
  }
  SECTION("or is left to the next machine") {
    checks_for(6min);
    CHECK_FALSE(state.trial);
  }
}

TEST_CASE_METHOD(OnTrial, "the probation lasts as long as a trial of more than an hour") {
  length = 2h;
  checks_for(90min);
  CHECK(state.on_probation);
  checks_for(31min);
  CHECK(has_passed());
  CHECK_FALSE(state.on_probation);
}

TEST_CASE_METHOD(OnTrial, "a trial survives a restart of the daemon, which begins its time again") {
  checks_for(10min);
  state = decode_safeguards(encode(state)).value();
  probation = Probation(30s);
  checks_for(15min);
  CHECK_FALSE(has_passed());
  checks_for(5s);
  CHECK(has_passed());
}

}  // namespace conclave::locksmith
