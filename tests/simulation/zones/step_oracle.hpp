#pragma once

#include <map>
#include <string>

#include "zones/fleet.hpp"

namespace conclave::sim::zones {

/// Judges each membership change in the pass in which a leader decides it. Throws Violation.
class StepOracle {
 public:
  StepOracle(EngineWorld& shared, ZonesReport& report) : shared_(shared), report_(report) {}

  void saw_pass(const EngineNode& node);
  /// Notes which learners keep up with `leader`. Call it regularly, and only while the network loses and delays nothing: without
  /// it the rules about the order of steps and the choice of a spare are not checked.
  void sample(const EngineNode& leader);

 private:
  struct Leadership {
    Term term;
    Index membership_index;
    raft::Membership membership;
    Instant last_pass{};
    Instant informed_from{};  ///< after a pause it cannot know who fell silent meanwhile
    Index last_at_sample{};
    std::map<MemberId, Instant> ready_since{};
  };
  struct Step {
    const EngineNode& leader;
    const Leadership& leadership;
    const raft::Membership& before;
    const raft::Membership& after;
  };

  void judge(const Step& step);
  void judge_admission(const Step& step, const raft::Member& member);
  void judge_promotion(const Step& step, const raft::Member& member);
  void judge_choice_of_spare(const Step& step, const raft::Member& chosen) const;
  void judge_lost_vote(const Step& step, const raft::Member& member);
  void judge_majority(const Step& step) const;
  static void check(bool holds, const Step& step, const std::string& rule);
  /// As far as the leader can know.
  [[nodiscard]] bool may_be_alive(const EngineNode& leader, MemberId id) const;
  [[nodiscard]] bool is_surely_ready(const Step& step, MemberId id) const;

  EngineWorld& shared_;
  ZonesReport& report_;
  std::map<MemberId, Leadership> leaderships_;
};

}  // namespace conclave::sim::zones
