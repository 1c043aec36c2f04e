#include "orders/doctor_rules.hpp"

namespace conclave::sim::orders {
namespace {

/// Enough for several recoveries, each of which may wait for 45 election timeouts.
constexpr Duration repair_span_max = seconds(200);

/// The ids serve only as names here. Null: no such history has served.
const ClusterLife* life_named(const Site& site, const advice::Report::Copy& copy) {
  for (const ClusterLife& life : site.oracle.lives())
    if (!copy.history.timeline.is_zero() && life.timeline == copy.history.timeline) return &life;
  return nullptr;
}

bool has_open_ports(ListedMachine* machine) { return machine->driver().view().has_value(); }

bool is_recovering(ListedMachine* machine) {
  const auto view = machine->engine() == nullptr ? machine->driver().view() : std::nullopt;
  return view && view->report.recovering;
}

/// Of several, the one on production's machines. Null: there is none.
ListedMachine* chosen_leader(const MachineRoom& room, const Machines& production) {
  Machines leaders = those_of(production, leads);
  if (leaders.empty()) leaders = those_of(room.all(), leads);
  return leaders.empty() ? nullptr : leaders.back();
}

/// Adds or replaces the members for which the doctor says so, or their own last line. One that keeps exiting always does.
void admit_members(MachineRoom& room, const Machines& production, const advice::Report& report) {
  for (ListedMachine* machine : room.all()) {
    const ListedMachine* leader = chosen_leader(room, production);
    if (leader == nullptr || room.is_stopped(*machine) || serves(*machine)) continue;
    const std::string& name = machine->listed().name;
    const bool is_named =
        (report.step == advice::Step::admit && std::ranges::count(report.targets, name) != 0) ||
        (report.problem.starts_with(name + " ") && report.problem.find("`conclavectl member ") != std::string::npos);
    const bool says_so =
        machine->driver().failures() >= 2 || machine->driver().last_words().find("member replace") != std::string::npos;
    // Only the operator knows what a retired machine without data is for.
    const bool is_idle = report.step == advice::Step::wait && machine->directory() == nullptr && !is_among(*machine, production);
    if (!is_named && !says_so && !is_idle) continue;
    machine->note("is replaced by the operator");
    room.join(*machine, *leader);
  }
}

/// Two clusters that share only an empty machine do not see each other, so that machine asks the operator to stop one.
void stop_obsolete_cluster(MachineRoom& room, const Machines& production) {
  const ListedMachine* leader = chosen_leader(room, production);
  for (ListedMachine* machine : room.all())
    if (leader != nullptr && machine->engine() != nullptr && life_of(*machine) != life_of(*leader)) room.stop(*machine);
}

/// Empty: one cluster serves on all its members.
std::string trouble_in(const MachineRoom& room) {
  const Machines leaders = those_of(room.all(), leads);
  if (leaders.size() != 1) return leaders.empty() ? "no cluster" : "several clusters";
  for (const ListedMachine* machine : room.all())
    if (has_member_at(*leaders.front(), *machine) && (!serves(*machine) || life_of(*machine) != life_of(*leaders.front())))
      return "a member that does not serve";
  return "";
}

}  // namespace

void check_advice(const Site& site, const advice::Report& report) {
  if (report.step != advice::Step::evict && report.step != advice::Step::recover) return;
  const auto newest = std::ranges::find(report.copies, true, &advice::Report::Copy::newest);
  const ClusterLife* kept = newest == report.copies.end() ? nullptr : life_named(site, *newest);
  for (const advice::Report::Copy& copy : report.copies) {
    const ClusterLife* held = copy.kind == StateCopy::Kind::member ? life_named(site, copy) : nullptr;
    if (kept == nullptr || held == nullptr || !are_related(*held, *kept)) continue;
    if (report.step == advice::Step::evict && std::ranges::count(report.targets, copy.member) == 0) continue;
    require(!descends_from(before_recoveries(*held), before_recoveries(*kept)), [&] {
      return "the doctor proposes to undo a restore: " + report.seen_by + " keeps " + describe(*kept) + ", and " + copy.member +
             " holds " + describe(*held);
    });
  }
}

void follow_the_doctor(MachineRoom& room, ObedientOperator person, const Machines& production) {
  advice::Report last;
  person.on_advice = [&](const advice::Report& report) {
    check_advice(room.site(), report);
    last = report;
    // The room must know which machines are meant to run.
    if (report.step == advice::Step::start)
      for (const std::string& name : report.targets) room.start(room.site().machine_named(name));
  };
  const World& world = room.site().world;
  std::string problem = "no member responds";
  std::size_t turn = 0;
  for (const Instant bound = world.now() + repair_span_max; world.now() < bound; room.pass(seconds(2))) {
    if (std::ranges::any_of(room.all(), is_recovering)) continue;
    admit_members(room, production, std::exchange(last, {}));
    Machines asked = those_of(room.all(), leads);
    if (asked.empty()) std::ranges::copy_if(room.all(), std::back_inserter(asked), has_open_ports);
    if (asked.empty()) continue;
    person.never_overrule();
    problem = person.consult(*asked[turn++ % asked.size()]);
    if (problem.find("stop the members of the obsolete one") != std::string::npos) stop_obsolete_cluster(room, production);
    // The operator is free to stay with fewer voters than before a recovery.
    const bool is_content = problem.empty() || problem.ends_with("before its recovery");
    if (is_content && trouble_in(room).empty() && room.write().size() == 1) return;
  }
  const std::string trouble = trouble_in(room);
  throw Violation("following the doctor ends with " + (trouble.empty() ? "a complaint" : trouble) + ": " + problem);
}

}  // namespace conclave::sim::orders
