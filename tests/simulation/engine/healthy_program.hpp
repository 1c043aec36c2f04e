#pragma once

#include "core/runner.hpp"
#include "engine/program.hpp"
#include "engine/sure_requests.hpp"

namespace conclave::sim {

/// Clients of a healthy cluster that come and go: each begins at some member, asks some things close together while it finds its
/// way to the leader, and ends when it has all answers.
class HealthyProgram final : public Program {
 public:
  HealthyProgram(EngineWorld& shared, SimClient& client, test::History& history);

  void start() override;
  void stop() override { stopped_ = true; }
  void prove_life() override;
  [[nodiscard]] bool alive() const override { return proving_ && requests_.under_way() == 0; }
  void judge(Revision) const override {}
  [[nodiscard]] bool watched_up_to(Revision) const override { return true; }
  void lease_ended(LeaseId) const override {}

 private:
  void live();

  EngineWorld& shared_;
  SimClient& client_;
  Prng prng_;
  SureRequests requests_;
  std::uint64_t to_ask_ = 0;
  bool stopped_ = false;
  bool proving_ = false;
};

/// One run of one seed: nothing fails, so nobody is told of an error. Throws Violation.
void run_healthy_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
