#include "locksmith/sim_machine.hpp"

#include <algorithm>

#include "engine/engine_node.hpp"

namespace conclave::sim {

using namespace conclave::locksmith;
using fleet::Done;
using fleet::NoReboot;

WallMillis SimHost::wall() const {
  return std::chrono::duration_cast<milliseconds>(shared_.world.now().time_since_epoch()).count() * 60;
}

void SimHost::later(Duration most, std::function<void()> work) {
  store_.call_at(store_.now() + prng_.between(Duration(1), most), [this, work = std::move(work)] {
    if (!store_.is_closed()) work();
  });
}

void SimHost::check_saved(const Journal& journal) const {
  shared_.world.trace().note("journal", {static_cast<std::uint64_t>(journal.stage), machine_.boot});
  if (journal.stage == Stage::checking && journal.boot != machine_.boot_id()) machine_.is_recovering = true;
  if (journal.stage == Stage::idle) machine_.is_recovering = false;
  // A reboot request is saved without a change of the stage.
  if (journal.stage == Stage::restoring && decode_journal(machine_.disk).value_or(Journal{}).stage != Stage::restoring) {
    require(machine_.is_recovering,
            [&] { return "machine " + machine_.id + " is restored in the boot that it took its slot under"; });
    const Duration well = well_since_ ? shared_.world.now() - *well_since_ : Duration::zero();
    require(well_since_ && well >= health_hold_ * 9 / 10, [&] {
      return "machine " + machine_.id + " gives its slot back after " + std::to_string(well.count()) + " ns of good health";
    });
  }
  if (journal.stage == Stage::undoing || journal.stage == Stage::returning)
    require(!machine_.going_down, [&] { return "machine " + machine_.id + " gives its slot back while it goes down"; });
  if (journal.stage == Stage::releasing) {
    require(!machine_.member_is_awaited, [&] { return "machine " + machine_.id + " releases its slot before its member is back"; });
    require(!machine_.drained, [&] { return "machine " + machine_.id + " releases its slot while it is drained"; });
  }
  if (journal.stage == Stage::releasing) machine_.releasing.insert(journal.token);
  if (journal.stage == Stage::returning) machine_.returning.insert(journal.token);
}

Result<void> SimHost::save(const std::string& bytes) {
  const auto journal = decode_journal(bytes);
  require(journal.has_value(), [] { return std::string("a journal that cannot be read is saved"); });
  // The daemon dies before or after the write, or goes on.
  if (!machine_.honest && prng_.chance(1, 25)) return fail(Errc::io_error, "it dies before");
  check_saved(*journal);
  machine_.disk = bytes;
  if (!machine_.honest && prng_.chance(1, 25)) return fail(Errc::io_error, "it dies after");
  return {};
}

Result<void> SimHost::save_safeguards(const Safeguards& safeguards) {
  machine_.safeguards = decode_safeguards(encode(safeguards)).value();
  return {};
}

void SimHost::check_need(std::function<void(Need)> done) {
  later(milliseconds(200), [this, done = std::move(done)] {
    if (machine_.needs == 0) return done({});
    done({.needed = true,
          .reason = "kernel " + std::to_string(machine_.needs),
          .wish = {},
          .since = machine_.needed_since,
          .changed_at = machine_.changed_at});
  });
}

void SimHost::check_shutdown(bool, std::function<void(bool goes_down)> done) {
  later(milliseconds(50), [this, done = std::move(done)] { done(machine_.going_down && !machine_.shutdown_is_hidden); });
}

void SimHost::check_machine(fleet::Purpose, bool, std::function<void(MachineChecks)> done) {
  later(milliseconds(50), [this, done = std::move(done)] { done({.gate = machine_.gate_closed ? "closed" : ""}); });
}

std::string SimHost::problem_of(MemberId member) const {
  for (const auto& [id, machine] : fleet_.machines)
    if (machine->member == member && machine->member_down_since) return "it is stopped";
  const auto status_of = [&](MemberId id) {
    const EngineNode& node = *shared_.nodes.at(id);
    return node.is_up() && !node.is_paused() ? std::optional(node.engine()->status()) : std::nullopt;
  };
  const auto own = status_of(member);
  if (!own) return "it does not respond";
  const auto leader = own->leader.is_zero() ? std::nullopt : status_of(own->leader);
  return leader && leader->leader == own->leader && leader->term == own->term ? "" : "it has no leader";
}

void SimHost::check_members(std::vector<std::string>, std::function<void(MemberChecks)> done) {
  later(milliseconds(50), [this, done = std::move(done)] {
    MemberChecks checks;
    for (const auto& [id, node] : shared_.nodes) checks.members.push_back({"n" + to_string(id), true, problem_of(id)});
    if (!machine_.member.is_zero()) checks.local = {"n" + to_string(machine_.member)};
    done(checks);
  });
}

void SimHost::check_cluster_can_spare_member() const {
  for (const auto& [id, other] : fleet_.machines) {
    if (other == &machine_ || other->member.is_zero()) continue;
    // A member that fails by itself after the drain may have passed the last check.
    const bool was_down = other->member_down_since && *other->member_down_since < machine_.drained_at;
    require(!other->going_down && !other->member_is_awaited && !was_down,
            [&, &id = id] { return "machine " + machine_.id + " takes its member down while that of " + id + " is out"; });
  }
}

void SimHost::show(const fleet::Shown& shown) {
  if (shown.blocked_by == Cause::cluster) ++(shown.stage == Stage::verifying ? fleet_.held_for_member : fleet_.held_for_cluster);
  if (shown.blocked_by == Cause::queue && shown.stage == Stage::waiting) ++fleet_.held_for_cluster;
}

void SimHost::run_hooks(fleet::HookCall call, std::function<void(Done)> done) {
  later(seconds(1), [this, before = call.before, done = std::move(done)] {
    if (!machine_.honest && prng_.chance(1, 8)) return done({false, "no"});
    machine_.drained = before;
    machine_.drained_at = shared_.world.now();
    done({});
  });
}

void SimHost::warn_users(std::function<void(bool)> done) {
  later(milliseconds(50), [this, done = std::move(done)] { done(prng_.chance(1, 3)); });
}

void SimHost::reboot(std::function<void(NoReboot)> failed) {
  shared_.world.trace().note("reboot", {machine_.boot});
  const auto journal = decode_journal(machine_.disk);
  require(journal && journal->stage == Stage::rebooting && journal->boot == machine_.boot_id(),
          [&] { return "machine " + machine_.id + " reboots without having written it down"; });
  require(is_open(machine_.windows, fixed_offset(0), wall()),
          [&] { return "machine " + machine_.id + " reboots outside its window"; });
  require(machine_.drained, [&] { return "machine " + machine_.id + " reboots without being drained"; });
  require(!machine_.gate_closed || machine_.gate_closed_at >= machine_.drained_at,
          [&] { return "machine " + machine_.id + " reboots although its gate is closed"; });
  if (!machine_.member.is_zero()) check_cluster_can_spare_member();
  if (machine_.going_down && machine_.shutdown_is_hidden) return;
  require(!machine_.going_down, [&] { return "machine " + machine_.id + " reboots twice"; });
  require(!journal->wish.is_zero() || !machine_.rebooted_for.contains(journal->reason),
          [&] { return "machine " + machine_.id + " reboots again for " + journal->reason; });
  const bool evicted = machine_.evicted_at != Instant{} && shared_.world.now() - machine_.evicted_at < seconds(20);
  require(evicted || hooks_.has_slot(), [&] { return "machine " + machine_.id + " reboots without a slot"; });
  const std::uint64_t luck = machine_.honest ? 9 : prng_.below(10);
  if (luck == 0) return later(seconds(1), [failed = std::move(failed)] { failed({"inhibited", true}); });
  if (luck == 1) return;  // accepted, and forgotten
  if (luck <= 3) later(seconds(1), [failed = std::move(failed)] { failed({"no answer", false}); });
  if (luck == 2) return;  // and no reboot either
  machine_.going_down = true;
  const bool held_up = !machine_.honest && prng_.chance(1, 4);  // by who saves its work first, longer than the daemon's patience
  machine_.shutdown_is_hidden = held_up && fleet_.runs_members && machine_.needs > 0 && prng_.chance(1, 2);
  shared_.world.after(prng_.between(Duration(1), seconds(held_up ? 20 : 2)), "goes down", hooks_.go_down);
}

void SimHost::check_health(fleet::HealthScope, std::function<void(Checks)> done) {
  later(milliseconds(100), [this, done = std::move(done)] {
    using Outcome = locksmith::Check::Outcome;
    const bool well = machine_.well;
    if (!well) well_since_.reset();
    if (well && !well_since_) well_since_ = shared_.world.now();
    done({locksmith::Check{"command probe", well ? Outcome::passed : Outcome::failed, well ? "" : "unwell"}});
  });
}

Result<OffsetAt> SimHost::zone(const std::string&) { return fixed_offset(0); }

}  // namespace conclave::sim
