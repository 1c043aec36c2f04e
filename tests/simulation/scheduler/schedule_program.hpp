#pragma once

#include <memory>
#include <vector>

#include "conclave/scheduler/agent.hpp"
#include "conclave/scheduler/board.hpp"
#include "conclave/scheduler/leader.hpp"
#include "engine/program.hpp"
#include "recipes/sim_store.hpp"
#include "scheduler/schedule_judge.hpp"
#include "scheduler/sim_machine.hpp"

namespace conclave::sim {

/// The calendar time. It advances with the simulation, and skips hours in which little happens.
class Calendar {
 public:
  Calendar(EngineWorld& shared, std::int64_t begin) : shared_(shared), base_(begin * 1000) {}
  [[nodiscard]] std::int64_t now_ms() const {
    return base_ + std::chrono::duration_cast<milliseconds>(shared_.world.now().time_since_epoch()).count();
  }
  void leap(seconds span) { base_ += milliseconds(span).count(); }

 private:
  EngineWorld& shared_;
  std::int64_t base_;
};

/// What the processes of one world have in common.
struct ScheduleWorld {
  ScheduleWorld(EngineWorld& shared, std::int64_t from, std::int64_t until, ScheduleReport& counts)
      : calendar(shared, from), judge(keys, counts), report(counts), begin(from), end(until) {}
  scheduler::Keys keys{"sim"};
  Calendar calendar;
  SchedulerOracle oracle{keys};
  ScheduleJudge judge;
  ScheduleReport& report;
  std::uint64_t versions = 0;  ///< of schedules, so far
  std::int64_t begin;          ///< seconds since 1970
  std::int64_t end;
  bool has_schedules = false;
  bool judged = false;
};

/// A scheduler, an agent and a user in one process, which dies, is stopped, has its clock set now and then, and may lack a time
/// zone. The user replaces, pauses, resumes and runs schedules. The first process also creates them and makes the year pass.
class ScheduleProgram final : public Program {
 public:
  ScheduleProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<ScheduleWorld> common, bool first);
  ~ScheduleProgram() override;

  void start() override;
  void stop() override {
    stopped_ = true;
    skew_ms_ = 0;
  }
  void prove_life() override {}
  [[nodiscard]] bool alive() const override;
  void judge(Revision revision) const override;
  [[nodiscard]] bool watched_up_to(Revision) const override { return true; }
  void lease_ended(LeaseId) const override {}

 private:
  struct Life;
  using LifePtr = std::shared_ptr<Life>;
  void begin_life();
  void end_life();
  void pass_time();
  void look() const;
  recipes::core::Detached misfortunes(LifePtr life);
  recipes::core::Detached make_noise(LifePtr life);
  recipes::core::Detached put_schedules(LifePtr life);
  recipes::core::Detached operate(LifePtr life);
  [[nodiscard]] scheduler::ScheduleRequest some_request(const std::string& lacking_zone);

  EngineWorld& shared_;
  SimClient& client_;
  std::shared_ptr<ScheduleWorld> common_;
  bool first_;
  Prng prng_;
  AgentMachine machine_;
  std::int64_t skew_ms_ = 0;  ///< of this machine's wall clock
  bool stopped_ = false;
  LifePtr life_;
  std::vector<LifePtr> lives_;  ///< dead processes stay in memory, because their callbacks may still be queued
};

}  // namespace conclave::sim
