#include "locksmith/locksmith_program.hpp"

#include <algorithm>
#include <array>

#include "conclave/recipes_core/names.hpp"
#include "engine/engine_node.hpp"
#include "locksmith/locksmith_judge.hpp"

namespace conclave::sim {

using namespace recipes::core;
using namespace conclave::locksmith;

namespace {

constexpr Duration health_hold = seconds(1);
constexpr std::array<std::string_view, 2> group_names{"machines", "others"};

fleet::AgentOptions some_options(const SimMachine& machine, Prng& prng) {
  fleet::AgentOptions options;
  options.life.warn_time = milliseconds(500);
  options.life.health_hold = health_hold;
  options.life.health_pause = milliseconds(200);
  options.life.reboot_patience = seconds(8);
  options.life.retry_pause = milliseconds(300);
  options.life.failure_pause = seconds(2);
  options.machine.machine = machine.id;
  options.machine.boot = machine.boot_id();
  options.machine.host = "host " + machine.id;
  options.windows = machine.windows;
  options.safeguards = machine.safeguards;
  options.check_pause = seconds(1);
  options.presence_ttl = milliseconds(2000 + prng.below(3000));
  return options;
}

/// Open for some seconds of the world, again and again until long after its end. Some machines cannot get ready in most of them;
/// every fourth is long enough for all.
std::vector<locksmith::Window> some_windows(Prng& prng) {
  std::vector<locksmith::Window> windows;
  if (prng.chance(1, 2)) return windows;
  const milliseconds length(60'000 * prng.between(2, 4) + prng.below(60'000));
  for (std::uint32_t i = 0; i < windows_max; ++i) windows.push_back({{}, i * 5, i % 4 == 3 ? length * 2 + std::chrono::minutes(2) : length});
  return windows;
}

}  // namespace

struct LocksmithProgram::Life {
  Life(LocksmithProgram& program, milliseconds ttl)
      : store(program.shared_, program.client_),
        hub(std::make_shared<Hub>(store)),
        host(program.shared_, store, *program.common_, program.machine_, program.prng_.split(1), health_hold,
             {[&program] { program.go_down(); }, [&program] { program.crash_soon(); }, [&program] { return program.has_slot(); }}),
        group(hub, {ttl, "client " + std::to_string(program.client_.endpoint())}, program.machine_.group),
        agent(std::make_shared<fleet::Agent>(group, host, some_options(program.machine_, program.prng_))) {}
  SimStore store;
  HubPtr hub;
  SimHost host;
  fleet::Group group;
  std::shared_ptr<fleet::Agent> agent;
};

LocksmithProgram::LocksmithProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<LocksmithWorld> common)
    : shared_(shared), client_(client), common_(std::move(common)), prng_(shared.world.stream(9000 + client.endpoint())) {
  machine_.id = "m" + std::to_string(client.endpoint());
  machine_.group = group_names.front();
  if (!common_->runs_members) machine_.windows = some_windows(prng_);
  if (const MemberId next(common_->machines.size() + 1); common_->runs_members && shared_.nodes.contains(next)) {
    machine_.member = next;
    machine_.group = group_names[prng_.below(group_names.size())];
    machine_.need_new_kernel(shared_.world.now());
  }
  common_->machines[machine_.id] = &machine_;
  client_.on_crash = [this] {
    end_life();
    if (!machine_.down) begin_life();
  };
}

LocksmithProgram::~LocksmithProgram() { end_life(); }

void LocksmithProgram::begin_life() {
  const auto life = std::make_shared<Life>(*this, milliseconds(2000 + prng_.below(3000)));
  life_ = life;
  lives_.push_back(life);
  std::optional<Journal> journal;
  if (!machine_.disk.empty()) journal = *decode_journal(machine_.disk);
  life->agent->start(std::move(journal));
  if (life != life_) return;
  if (lives_.size() == 1) turn_trial_off(life);
  misfortunes(life);
  operate(life);
  if (proving_from_) open_groups(life);
  retry_lost_reboots(life);
  forget_in_former_groups(life);
}

void LocksmithProgram::end_life() {
  const auto life = std::exchange(life_, nullptr);
  if (!life) return;
  life->agent->stop();
  life->store.close();
}

/// From outside: a process does not end itself in the middle of a step.
void LocksmithProgram::crash_soon() {
  shared_.world.after(Duration(1), "kill", [this, life = life_] {
    if (life && life == life_) client_.crash();
  });
}

void LocksmithProgram::stop_member() {
  ++member_stops_;
  if (!machine_.member_down_since) machine_.member_down_since = shared_.world.now();
  shared_.nodes.at(machine_.member)->crash();
}

void LocksmithProgram::start_member_after(Duration delay) {
  shared_.world.after(delay, "member starts", [this, stops = member_stops_] {
    if (stops != member_stops_) return;
    machine_.member_down_since.reset();
    machine_.member_is_awaited = false;
    if (EngineNode& node = *shared_.nodes.at(machine_.member); !node.is_up()) node.boot();
  });
}

void LocksmithProgram::go_down() {
  if (!machine_.member.is_zero()) {
    stop_member();
    machine_.member_is_awaited = true;
    ++common_->member_reboots;
  }
  machine_.going_down = false;
  machine_.down = true;
  client_.crash();
  shared_.world.after(prng_.between(milliseconds(100), seconds(3)), "comes back", [this] {
    ++machine_.boot;
    ++machine_.reboots;
    machine_.down = false;
    machine_.rebooted_for.insert(decode_journal(machine_.disk)->reason);
    if (machine_.honest || prng_.chance(5, 6)) machine_.needs = 0;
    if (!machine_.honest && prng_.chance(1, 5)) machine_.group = group_names[prng_.below(group_names.size())];
    if (!machine_.honest && prng_.chance(1, 3)) machine_.well = false;
    if (!machine_.member.is_zero()) {
      const bool fails_to_start = !machine_.honest && prng_.chance(1, 3);
      common_->failed_starts += fails_to_start ? 1 : 0;
      start_member_after(fails_to_start ? prng_.between(seconds(5), seconds(12)) : prng_.between(Duration(1), seconds(1)));
    }
    begin_life();
  });
}

bool LocksmithProgram::has_slot(bool anywhere) const {
  for (const std::string_view group : group_names) {
    if (!anywhere && group != machine_.group) continue;
    const std::string slots = key_of(kind::reboot, group) + "//slot/";
    for (const auto& [key, row] : shared_.store.rows_at(slots, Revision(shared_.store.reference().size())))
      if (claim_from_json(row.value).machine == machine_.id) return true;
  }
  return false;
}

/// The daemon is stopped, sometimes past every TTL, or dies; the machine needs a reboot, or falls ill.
Detached LocksmithProgram::misfortunes(LifePtr life) {
  while (goes_on(life)) {
    (void)co_await pause(life->store, prng_.between(milliseconds(100), seconds(3)), Call{});
    if (!goes_on(life)) co_return;
    if (prng_.chance(1, 6)) crash_soon();
    if (prng_.chance(1, 10)) client_.pause(prng_.between(milliseconds(10), prng_.chance(1, 2) ? seconds(6) : seconds(1)));
    if (prng_.chance(1, 3)) {
      if (prng_.chance(4, 5))
        machine_.need_new_kernel(shared_.world.now());
      else if (!machine_.going_down)
        machine_.needs = 0;
    }
    machine_.well = prng_.chance(3, 4);
    if (!machine_.gate_closed) machine_.gate_closed_at = shared_.world.now();
    machine_.gate_closed = prng_.chance(1, 10);
    if (!machine_.member.is_zero() && !machine_.member_down_since && prng_.chance(1, 25)) {
      stop_member();
      start_member_after(prng_.between(seconds(1), seconds(5)));
    }
  }
}

Policy LocksmithProgram::some_policy(Policy policy) {
  policy.slots =
      prng_.chance(1, 3) ? Amount{Amount::Kind::percent, prng_.between(1, 100)} : Amount{Amount::Kind::absolute, prng_.below(3)};
  policy.paused = prng_.chance(1, 5);
  policy.order = prng_.chance(1, 3) ? Order::priority : Order::arrival;
  policy.spacing = prng_.chance(1, 4) ? milliseconds(2000) : milliseconds(0);
  policy.unhealthy_max.reset();
  if (prng_.chance(1, 4)) policy.unhealthy_max = Amount{Amount::Kind::absolute, 1};
  policy.deadline = milliseconds(2000);
  policy.trial = milliseconds(0);
  policy.auto_release.reset();
  if (!common_->runs_members && prng_.chance(1, 5)) policy.auto_release = AutoRelease{milliseconds(5000), 1};
  return policy;
}

/// The default trial would outlast the world, and the machines' fast clocks do not suit a short one. The world `rollout` has trials.
Detached LocksmithProgram::turn_trial_off(LifePtr life) {
  const auto edit = [](Policy policy) {
    policy.trial = milliseconds(0);
    return Result<Policy>(std::move(policy));
  };
  Call call;
  call.deadline = life->store.now() + seconds(5);
  (void)co_await life->group.change(edit, Entry{}, call);
}

Detached LocksmithProgram::operate(LifePtr life) {
  while (goes_on(life)) {
    (void)co_await pause(life->store, prng_.between(milliseconds(500), seconds(6)), Call{});
    if (!goes_on(life)) co_return;
    Call call;
    call.deadline = life->store.now() + seconds(5);
    const auto whom = std::next(common_->machines.begin(), static_cast<std::ptrdiff_t>(prng_.below(common_->machines.size())));
    const std::uint64_t deed = prng_.below(6);
    if (deed < 3) {
      Entry entry;
      entry.deed = Deed::changed;
      (void)co_await life->group.change([this](Policy policy) { return Result<Policy>(some_policy(std::move(policy))); }, entry,
                                        call);
    } else if (deed == 3 && !common_->runs_members) {
      whom->second->evicted_at = shared_.world.now();  // and once more when the answer comes
      fleet::ReleaseRequest request;
      request.machine = whom->first;
      request.deed = Deed::evicted;
      (void)co_await life->group.release(std::move(request), call);
    } else if (deed == 4) {
      Wish wish;
      wish.reason = "wished";
      (void)co_await life->group.wish(whom->first, std::move(wish), call);
    }
    whom->second->evicted_at = deed == 3 ? shared_.world.now() : whom->second->evicted_at;
  }
}

/// Everybody needs a reboot once more, nothing fails any more, and the group lets two machines at a time.
void LocksmithProgram::prove_life() {
  proving_from_ = machine_.reboots;
  machine_.honest = machine_.well = true;
  machine_.gate_closed = false;
  machine_.need_new_kernel(shared_.world.now());
  if (life_) open_groups(life_);
}

/// All of them: what a machine asked of its former group may have been done since that was opened.
Detached LocksmithProgram::open_groups(LifePtr life) {
  for (const std::string_view name : group_names) {
    const fleet::Group group = life->group.sibling(std::string(name));
    for (bool is_open = false; !is_open && life == life_;) {
      Call call;
      call.deadline = life->store.now() + seconds(5);
      Policy open;
      open.slots.number = 2;
      open.trial = milliseconds(0);
      Result<Policy> changed = co_await group.change([open](const Policy&) { return Result<Policy>(open); }, Entry{}, call);
      is_open = changed.has_value();
    }
  }
}

/// The operator, who is called when the daemon has stopped asking for a reboot that does not come.
Detached LocksmithProgram::retry_lost_reboots(LifePtr life) {
  while (life == life_) {
    (void)co_await pause(life->store, seconds(2), Call{});
    const locksmith::Life& daemon = life->agent->life();
    if (life != life_ || !proving_from_ || daemon.stage() != Stage::rebooting || !daemon.needs_person()) continue;
    Call call;
    call.deadline = life->store.now() + seconds(5);
    (void)co_await life->group.wish(machine_.id, Wish{}, call);
  }
}

/// A group stays frozen for a failing machine that has moved away, and advises the operator to forget it.
Detached LocksmithProgram::forget_in_former_groups(LifePtr life) {
  while (life == life_) {
    (void)co_await pause(life->store, seconds(5), Call{});
    for (const std::string_view name : group_names) {
      if (life != life_ || !proving_from_ || name == machine_.group || !is_blamed_for_freeze(name)) continue;
      const fleet::Group group = life->group.sibling(std::string(name));
      Call call;
      call.deadline = life->store.now() + seconds(5);
      (void)co_await group.forget(machine_.id, "operator", call);
    }
  }
}

bool LocksmithProgram::is_blamed_for_freeze(std::string_view group) const {
  const auto rows = shared_.store.rows_at(key_of(kind::reboot, group) + "//frozen", Revision(shared_.store.reference().size()));
  return std::ranges::any_of(rows, [this](const auto& row) { return row.second.value.find(machine_.id) != std::string::npos; });
}

bool LocksmithProgram::alive() const {
  if (!proving_from_ || machine_.reboots == *proving_from_ || !life_) return false;
  return life_->agent->life().stage() == Stage::idle && !machine_.drained && !has_slot(true);
}

void LocksmithProgram::judge(Revision) const {
  if (common_->machines.begin()->second != &machine_) return;
  for (const std::string_view group : group_names) judge_locksmith(shared_.store, std::string(group), common_->machines);
}

}  // namespace conclave::sim
