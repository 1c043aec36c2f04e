#include "orders/order_run.hpp"

#include "conclave/restore/recovery.hpp"
#include "orders/doctor_rules.hpp"

namespace conclave::sim::orders {
namespace {

constexpr Duration upload_span = milliseconds(750);
constexpr Duration recovery_span_max = seconds(70);

}  // namespace

OrderRun::OrderRun(const Order& order, const RunSettings& settings)
    : start_(order.start), room_(order, settings), operator_(room_.site()) {
  operator_.on_advice = [this](const advice::Report& report) { check_advice(room_.site(), report); };
  for (int count = 0; count < 3; ++count) production_.push_back(&room_.add_machine(nullptr));
  found();
  room_.settle();
  require(those_of(production_, serves) == production_, [] { return "the cluster does not form"; });
  write_and_check();
  images_ = take_images();
  write_and_check();
}

void OrderRun::found() {
  const Machines founders = start_ == Start::members || start_ == Start::initial_cluster ? production_ : Machines{&first()};
  StartOptions options{StartMode::initial_cluster, list_of(founders)};
  if (start_ == Start::members || start_ == Start::short_members) options = {.own_members = list_of(founders)};
  if (start_ == Start::lone) options.mode = StartMode::alone;
  for (ListedMachine* machine : founders) machine->volume().options = options;
  for (ListedMachine* machine : founders) room_.start(*machine);
  room_.settle();
  for (ListedMachine* machine : production_)
    if (!is_among(*machine, founders)) room_.join(*machine, first());
}

Machines OrderRun::running() const {
  return those_of(production_, [&](const ListedMachine& machine) { return !room_.is_stopped(machine); });
}

/// Stopped machines that a serving production no longer counts among its members.
Machines OrderRun::retired() const {
  const Machines members = those_of(production_, serves);
  return those_of(room_.all(), [&](const ListedMachine& machine) {
    return room_.is_stopped(machine) && !members.empty() &&
           std::ranges::none_of(members, [&](const ListedMachine* member) { return has_member_at(*member, machine); });
  });
}

bool OrderRun::can_apply(Event event) const {
  const Machines up = running();
  switch (event) {
    case Event::stop: return !up.empty() && up.back() != &first();
    case Event::wipe: return first().directory() != nullptr;
    case Event::roll_back:
      return std::ranges::any_of(up, [&](const ListedMachine* machine) { return images_.contains(machine->endpoint()); });
    case Event::grow: return !those_of(up, serves).empty();
    case Event::restore:
    case Event::restore_one: return true;
    case Event::recover: return !up.empty() && !serves(*up.front());
    case Event::drill: return tests_.empty();
    case Event::reuse: return tests_.empty() && retired().size() >= 2;
    case Event::come_back:
      return room_.has_cut() ||
             std::ranges::any_of(room_.all(), [&](const ListedMachine* machine) { return room_.is_stopped(*machine); });
    case Event::stop_first: return is_among(first(), up);
    case Event::wipe_all: return up.size() > 1;
    case Event::cut: return !room_.has_cut() && is_among(first(), up) && up.size() > 1;
  }
  return false;
}

bool OrderRun::apply(Event event) {
  room_.site().on_note("--- " + name_of(event));
  const Images images = std::exchange(images_, event == Event::roll_back ? Images() : take_images());
  switch (event) {
    case Event::stop:
      for (ListedMachine* machine : production_)
        if (machine != &first()) room_.stop(*machine);
      break;
    case Event::wipe: wipe({&first()}); break;
    case Event::roll_back: roll_back(images); break;
    case Event::grow: grow(); break;
    case Event::restore: restore(); break;
    case Event::recover:
      if (!recover(*running().front())) return false;
      break;
    case Event::drill: restore_on(take_test_machines()); break;
    case Event::reuse: reuse(); break;
    case Event::come_back:
      room_.end_cut();
      for (ListedMachine* machine : room_.all()) room_.start(*machine);
      break;
    case Event::stop_first: room_.stop(first()); break;
    case Event::wipe_all: wipe(running()); break;
    case Event::restore_one: restore_on({&first()}); break;
    case Event::cut: room_.cut_off(first()); break;
  }
  room_.point_at(production_);
  room_.settle();
  write_and_check();
  return true;
}

/// A backup has the last write, and a snapshot lacks it.
void OrderRun::write_and_check() {
  const auto save = [&] {
    const Machines members = those_of(production_, serves);
    if (!members.empty()) snapshot_ = read_state(*members.back()->directory(), room_.site().batches);
  };
  if (!room_.site().backup) save();
  room_.oracle().saw_settled(room_.write());
  if (!room_.site().backup) return;
  room_.pass(upload_span);
  save();
}

OrderRun::Images OrderRun::take_images() {
  Site& site = room_.site();
  Images images;
  for (ListedMachine* machine : production_) {
    const DataDirectory* data = machine->directory();
    if (data == nullptr) continue;
    auto storage = std::make_unique<SimStorage>(site.world, site.swarm.disk, 10'000 + site.directories.size(), raft::Membership());
    storage->copy_from(*data->storage);
    storage->deliver = data->storage->deliver;
    Volume& image = images[machine->endpoint()] = machine->volume();
    image.data = &site.directories.emplace_back(
        DataDirectory{data->cluster, data->life, std::move(storage), false, data->member, data->incarnation, data->rival_note});
  }
  return images;
}

void OrderRun::wipe(const Machines& machines) {
  for (ListedMachine* machine : machines) room_.wipe(*machine, machine->volume().options);
  for (ListedMachine* machine : machines) room_.start(*machine);
}

void OrderRun::roll_back(const Images& images) {
  const Machines machines = those_of(running(), [&](const ListedMachine& machine) { return images.contains(machine.endpoint()); });
  for (ListedMachine* machine : machines) {
    room_.stop(*machine);
    machine->mount(images.at(machine->endpoint()));
    room_.oracle().saw_rollback(*life_of(*machine));
  }
  for (ListedMachine* machine : machines) room_.start(*machine);
}

/// The member that stays keeps its options, which may list the retired ones.
void OrderRun::grow() {
  ListedMachine& stays = *those_of(production_, serves).front();
  const Machines old = std::exchange(production_, {&stays});
  const auto retire = [&](ListedMachine& machine) {
    if (&machine == &stays) return;
    if (are_connected(room_.site(), stays, machine)) room_.stop(machine);
    room_.remove(machine, stays);
  };
  for (ListedMachine* machine : old)
    if (!serves(*machine) || life_of(*machine) != life_of(stays)) retire(*machine);
  for (int count = 0; count < 2; ++count) room_.join(*production_.emplace_back(&room_.add_machine(&stays)), stays);
  for (ListedMachine* machine : old) retire(*machine);
}

void OrderRun::restore() {
  for (ListedMachine* machine : production_)
    if (are_connected(room_.site(), first(), *machine)) room_.stop(*machine);
  production_ = {&first(), &room_.add_machine(&first()), &room_.add_machine(&first())};
  restore_on(production_);
}

/// With --members the directories are those of --restore-from, and otherwise those of conclave-restore.
void OrderRun::restore_on(const Machines& machines) {
  const std::vector<ListedMember> list = list_of(machines);
  const bool has_members = start_ == Start::members || start_ == Start::short_members;
  const Site& site = room_.site();
  const lifecycle::start::Found found{ClusterId(site.world.stream(site.world.steps()).next() | 1U),
                                      engine::founding_membership(site_token, list).value()};
  const auto cluster = has_members ? restore::plan_restore(snapshot_->data.state, site_token, list, found.cluster, found.membership)
                                   : restore::plan_cluster(site_token, list, snapshot_->data.state);
  for (ListedMachine* machine : machines) {
    room_.wipe(*machine, has_members ? StartOptions{.own_members = list} : StartOptions{StartMode::initial_cluster, list});
    DataDirectory& data = machine->restore(cluster.value(), *snapshot_);
    data.life = machines.front()->directory()->life;
  }
  for (ListedMachine* machine : machines) room_.start(*machine);
}

bool OrderRun::recover(ListedMachine& machine) {
  const auto report = operator_.run_doctor(machine);
  if (!report || report->step != advice::Step::recover) return false;
  const SiteReport& counts = room_.site().report;
  const auto outcomes = [&] { return counts.from_members + counts.from_backups + counts.refusals; };
  const std::uint64_t before = outcomes();
  operator_.never_overrule();
  operator_.consult(machine);
  room_.await(recovery_span_max, [&] { return outcomes() != before; });
  return true;
}

Machines OrderRun::take_test_machines() {
  tests_ = retired();
  if (tests_.size() < 2) tests_ = {&room_.add_machine(nullptr), &room_.add_machine(nullptr)};
  tests_.resize(2);
  production_ = those_of(production_, [&](const ListedMachine& machine) { return !is_among(machine, tests_); });
  return tests_;
}

void OrderRun::reuse() {
  const Machines machines = take_test_machines();
  for (ListedMachine* machine : machines) machine->volume().options = {.own_members = list_of(machines), .omits_backup = true};
  wipe(machines);
  room_.await(seconds(10), [&] { return those_of(machines, serves) == machines; });
  room_.write();
  room_.stop(*machines.back());
  room_.await(seconds(10), [&] { return !serves(*machines.front()); });
  wipe({machines.back()});
  room_.pass(seconds(1));
  room_.point_at(machines);
  static_cast<void>(recover(*machines.front()));
}

void OrderRun::finish() {
  room_.site().on_note("--- the operator follows the doctor");
  // Each history's view is checked while the tests still run.
  std::set<const ClusterLife*> asked;
  for (const ListedMachine* machine : room_.all()) {
    if (!machine->is_up() || is_among(*machine, tests_) || !asked.insert(life_of(*machine)).second) continue;
    static_cast<void>(operator_.run_doctor(*machine));
  }
  for (ListedMachine* machine : tests_) room_.wipe(*machine, {.own_members = list_of(production_)});
  const bool changes = room_.has_cut() || running() != production_;
  room_.end_cut();
  for (ListedMachine* machine : production_) room_.start(*machine);
  if (changes) room_.settle();
  room_.point_at(those_of(room_.all(), [&](const ListedMachine& machine) { return !room_.is_stopped(machine); }));
  // Without any copy there is nothing that the doctor could lead back to.
  const auto has_writes = [](const ListedMachine& machine) {
    return life_of(machine) != nullptr && !root_of(*life_of(machine)).acknowledged.empty();
  };
  if (room_.site().backup || !those_of(production_, has_writes).empty()) follow_the_doctor(room_, operator_, production_);
}

}  // namespace conclave::sim::orders
