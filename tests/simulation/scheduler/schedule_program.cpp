#include "scheduler/schedule_program.hpp"

#include <algorithm>

namespace conclave::sim {

using namespace recipes::core;

namespace {

constexpr Duration year_step = milliseconds(200);
constexpr Duration run_longest = milliseconds(50);
constexpr std::int64_t skew_seconds_max = 12 * 3600;
constexpr std::uint64_t behind_max = 6;       ///< runs that are missing while the year goes on
constexpr std::uint64_t far_behind_max = 30;  ///< the same, now and then

std::optional<scheduler::OffsetAt> zone_named(const std::string& name) {
  for (const PlainSchedule& schedule : plain_schedules())
    if (schedule.zone.name == name) return schedule.zone.function();
  return std::nullopt;
}

scheduler::LeaderOptions options_of_leader(Prng& prng) {
  scheduler::LeaderOptions options;
  options.settings.agent_ttl = milliseconds(3000);
  options.settings.grace = milliseconds(500);
  options.settings.freeze_percent = 100;
  options.settings.losses_max = 1000;
  options.settings.history_max = prng.chance(1, 2) ? 0 : 100;  // a run that is forgotten leaves its name free
  options.keeper = {milliseconds(2000 + prng.below(2000)), "scheduler"};
  options.zones = zone_named;
  return options;
}

scheduler::AgentOptions options_of_agent(Endpoint endpoint) {
  scheduler::AgentOptions options;
  options.name = "a" + std::to_string(endpoint);
  options.ttl = milliseconds(3000);
  options.record.capacity = {2000, 512, 8};
  return options;
}

scheduler::ScheduleRecord record_of(const PlainSchedule& plain, std::int64_t begin) {
  scheduler::ScheduleRecord record;
  record.cron = plain.cron;
  record.time_zone = plain.zone.name;
  record.job.command = {"work"};
  record.job.backoff_ms = record.job.backoff_max_ms = 20;
  record.overlap = plain.is_complete ? scheduler::Overlap::queue : scheduler::Overlap::skip;
  record.catch_up = plain.is_complete ? scheduler::CatchUp::all : scheduler::CatchUp::none;
  record.done_ms = begin * 1000;
  return record;
}

/// A store whose machine has its own wall clock.
class WalledStore final : public SimStore {
 public:
  WalledStore(EngineWorld& shared, SimClient& client, const Calendar& calendar, const std::int64_t& skew_ms)
      : SimStore(shared, client), calendar_(calendar), skew_ms_(skew_ms) {}
  [[nodiscard]] std::int64_t wall_millis() const override { return calendar_.now_ms() + skew_ms_; }

 private:
  const Calendar& calendar_;
  const std::int64_t& skew_ms_;
};

}  // namespace

struct ScheduleProgram::Life {
  explicit Life(ScheduleProgram& program)
      : store(program.shared_, program.client_, program.common_->calendar, program.skew_ms_),
        hub(std::make_shared<Hub>(store)),
        board(hub, program.common_->keys),
        agent(std::make_shared<scheduler::Agent>(hub, program.common_->keys, options_of_agent(program.client_.endpoint()),
                                                 program.machine_)),
        leader(std::make_shared<scheduler::Scheduler>(hub, program.common_->keys, options_of_leader(program.prng_))) {}
  WalledStore store;
  HubPtr hub;
  scheduler::Board board;
  std::shared_ptr<scheduler::Agent> agent;
  std::shared_ptr<scheduler::Scheduler> leader;
};

ScheduleProgram::ScheduleProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<ScheduleWorld> common, bool first)
    : shared_(shared),
      client_(client),
      common_(std::move(common)),
      first_(first),
      prng_(shared.world.stream(9000 + client.endpoint())),
      machine_(shared, client, common_->oracle, 9500 + client.endpoint(), run_longest) {
  client_.on_crash = [this] {
    end_life();
    begin_life();
  };
}

ScheduleProgram::~ScheduleProgram() { end_life(); }

void ScheduleProgram::start() {
  begin_life();
  if (first_) pass_time();
}

void ScheduleProgram::begin_life() {
  life_ = std::make_shared<Life>(*this);
  lives_.push_back(life_);
  life_->agent->start();
  life_->leader->start();
  misfortunes(life_);
  make_noise(life_);
  if (first_ && !are_there_) put_schedules(life_);
}

void ScheduleProgram::end_life() {
  machine_.detach();
  if (const auto life = std::exchange(life_, nullptr)) life->store.close();
}

void ScheduleProgram::look() const {
  common_->judge.advance(shared_.store.reference(), common_->calendar.now_ms() / 1000 + skew_seconds_max);
}

/// Advances the calendar, but no further ahead of the runs than a scheduler catches up.
void ScheduleProgram::pass_time() {
  look();
  const std::int64_t now = common_->calendar.now_ms() / 1000;
  if (stopped_) return;
  const std::uint64_t behind = prng_.chance(1, 10) ? far_behind_max : behind_max;
  if (are_there_ && common_->judge.missing(now) <= behind && now < common_->end - 24 * 3600)
    common_->calendar.leap(seconds(prng_.between(600, 20 * 3600)));
  shared_.world.after(year_step, "the year", [this] { pass_time(); });
}

Detached ScheduleProgram::misfortunes(LifePtr life) {
  while (life == life_ && !stopped_) {
    auto waiting = pause(life->store, prng_.between(milliseconds(100), seconds(3)), Call{});
    (void)co_await std::move(waiting);
    if (life != life_ || stopped_) co_return;
    if (prng_.chance(3, 4)) {
      const std::int64_t set = static_cast<std::int64_t>(prng_.below(2 * skew_seconds_max)) - skew_seconds_max;
      skew_ms_ = prng_.chance(1, 2) ? set * 1000 : 0;
    } else if (prng_.chance(1, 3)) {
      shared_.world.after(Duration(1), "kill", [this, life] {
        if (life == life_) client_.crash();
      });
    } else if (prng_.chance(1, 2)) {
      client_.pause(prng_.between(milliseconds(10), prng_.chance(1, 3) ? seconds(6) : seconds(1)));
    }
  }
}

/// Schedulers read the clock when something changes, and every ten seconds.
Detached ScheduleProgram::make_noise(LifePtr life) {
  while (life == life_) {
    auto waiting = pause(life->store, prng_.between(milliseconds(50), milliseconds(500)), Call{});
    (void)co_await std::move(waiting);
    if (life != life_) co_return;
    auto draining = life->board.drain("nobody", {}, Call{life->store.now() + seconds(1), std::make_shared<Signal>()});
    (void)co_await std::move(draining);
  }
}

Detached ScheduleProgram::put_schedules(LifePtr life) {
  for (const PlainSchedule& plain : plain_schedules()) {
    for (bool is_there = false; !is_there && life == life_;) {
      auto putting = life->board.put_schedule(plain.name, record_of(plain, common_->begin), Revision(),
                                              Call{life->store.now() + seconds(5), std::make_shared<Signal>()});
      Result<bool> put = co_await std::move(putting);
      is_there = put || put.error().code == Errc::already_exists;
    }
    if (life != life_) co_return;
  }
  are_there_ = true;
}

void ScheduleProgram::prove_life() { skew_ms_ = 0; }

bool ScheduleProgram::alive() const {
  look();
  return common_->judge.is_idle() && common_->judge.missing(common_->calendar.now_ms() / 1000 - 1) == 0;
}

void ScheduleProgram::judge(Revision) const {
  if (std::exchange(common_->judged, true)) return;
  look();
  const std::int64_t now = common_->calendar.now_ms() / 1000;
  require(common_->judge.missing(now - 60) == 0, [&] { return "run " + common_->judge.first_missing(now) + " is never started"; });
  common_->oracle.judge(shared_.store.reference());
  shared_.world.trace().note("a part of the year", {common_->judge.runs(), static_cast<std::uint64_t>(now - common_->begin)});
}

}  // namespace conclave::sim
