#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>
#include "context.hpp"
#include "recovery_timer.hpp"

/// The states of a member. Each handles Begin and the outcomes of its own actions, and gives the next action or the next state.
namespace conclave::lifecycle {

struct Step;

/// Looks into the data directory. Every change of the directory leads back here.
struct Inspecting {
  static Step on(Context& member, const Begin& event);
  static Step on(Context& member, const Done<action::Inspect>& event);
  static Step on(Context& member, const Done<action::UseRecoveryId>& event);
};

/// Has no data, and waits until it can join a cluster or found one.
class Empty {
 public:
  /// `is_first_start`: it has never had data and has no --members, so its options say what to do unless something objects.
  explicit Empty(bool is_first_start = false) : is_first_start_(is_first_start) {}
  Step on(Context& member, const Begin& event);
  Step on(Context& member, const Done<action::Discover>& event);
  Step on(Context& member, const Done<action::ListMembers>& event);
  Step on(Context& member, const Done<action::ReserveIncarnation>& event);
  Step on(Context& member, const Done<action::Probe>& event);
  Step on(Context& member, const Done<action::CheckBackup>& event);
  Step on(Context& member, const Done<action::Restore>& event);
  Step on(Context& member, const Done<action::ChangeMembers>& event);
  Step on(Context& member, const Done<action::Pause>& event);
  Step on(Context& member, const Done<action::TakeSurvey>& event);

 private:
  [[nodiscard]] Step probe(Context& member);
  void judge_visitors(Context& member);
  [[nodiscard]] Step decide(Context& member);
  [[nodiscard]] Step found(Context& member, const start::Found& step);
  [[nodiscard]] Step request(Context& member, const start::RequestAdmission& step);
  [[nodiscard]] bool is_listening(const Context& member) const;
  /// What speaks against a new cluster; empty: nothing.
  [[nodiscard]] std::string objection(const Context& member) const;
  /// The objection, or else that the member is still listening.
  [[nodiscard]] std::string obstacle(const Context& member) const;
  void announce(Context& member, const std::string& reason) const;
  [[nodiscard]] bool is_backup_check_due(const Context& member) const;
  // first_start.cpp
  [[nodiscard]] Step follow_options(Context& member);
  [[nodiscard]] Step found_as_listed(Context& member);
  [[nodiscard]] Step on_added(Context& member, const Result<void>& outcome);

  bool is_first_start_;
  std::optional<Instant> addition_deadline_;
  bool has_waited_ = false;
  std::optional<StartPlan> plan_;  // at a first start, only once it is about to found
  bool is_founder_ = false;
  Instant began_{};   // when it opened its ports
  Instant probed_{};  // when the last probe began
  std::vector<PeerAnswer> answers_;
  std::vector<ListedMember> visitors_;  // of the last probe: those that no list names
  std::optional<action::CheckBackup::Outcome> backup_;
  Instant backup_checked_{};
  start::Found founding_{};
  action::ChangeMembers change_{};
  Duration pause_{};
  RecoveryTimer timer_;
};

/// Loads its data, and asks its peers and the backup whether that was replaced, before it serves it.
class Checking {
 public:
  static Step on(Context& member, const Begin& event);
  Step on(Context& member, const Done<action::Load>& event);
  Step on(Context& member, const Done<action::Probe>& event);
  Step on(Context& member, const Done<action::FindSuccessors>& event);
  Step on(Context& member, const Done<action::ReadData>& event);
  Step on(Context& member, const Done<action::Remember>& event);

 private:
  [[nodiscard]] Step decide(Context& member) const;

  std::vector<PeerAnswer> answers_;
  std::vector<StateCopy> backup_;
  OwnView view_;
};

/// Runs the engine. It probes the peers that it does not hear from, and all while it has no leader.
class Serving {
 public:
  explicit Serving(std::optional<raft::Membership> bootstrap = {}) : bootstrap_(std::move(bootstrap)) {}
  Step on(Context& member, const Begin& event);
  static Step on(Context& member, const Done<action::Serve>& event);
  Step on(Context& member, const Done<action::Observe>& event);
  Step on(Context& member, const Done<action::RecordPeers>& event);
  Step on(Context& member, const Done<action::Remember>& event);
  Step on(Context& member, const Done<action::Pause>& event);
  Step on(Context& member, const Done<action::InspectDamage>& event);
  Step on(Context& member, const Done<action::TakeSurvey>& event);
  Step on(Context& member, const Done<action::FindSuccessors>& event);
  Step on(Context& member, const Done<action::Probe>& event);
  Step on(Context& member, const Done<action::Stop>& event);

 private:
  struct Traffic {
    std::uint64_t count = 0;
    Instant changed{};
  };
  [[nodiscard]] Step decide(Context& member);
  [[nodiscard]] Step probe(const Context& member);
  [[nodiscard]] Step probe_with_visitors(const Context& member, std::vector<ListedMember> peers);
  [[nodiscard]] std::vector<ListedMember> unheard_peers(const Context& member) const;
  [[nodiscard]] bool is_split_over(const Context& member) const;

  std::optional<raft::Membership> bootstrap_;  // nothing: that of the list
  OwnView view_;
  std::map<std::string, Traffic> traffic_;
  std::vector<PeerAnswer> answers_;
  std::vector<ListedMember> visitors_;                // the end of the probe that is under way
  std::optional<std::vector<StateCopy>> successors_;  // if it has looked into the backup in this round
  Instant note_due_{};                                // after a failure to record the peers
  std::optional<Instant> backup_due_;                 // nothing while it has a leader
  std::optional<DamagedDirectory> damaged_;           // as of the last probe
  evidence::DamagePlan damage_plan_;
  std::optional<Verdict> verdict_;  // once it stops the engine
  RecoveryTimer timer_;
};

/// Keeps its data closed, because a peer has rejected it, its timeline was replaced, or its disk was rolled back.
class Excluded {
 public:
  Excluded(OwnView view, Error why, std::optional<verdict::RolledBack> rollback = {})
      : view_(std::move(view)), why_(std::move(why)), rollback_(std::move(rollback)) {}
  Step on(Context& member, const Begin& event);
  Step on(Context& member, const Done<action::Probe>& event);
  Step on(Context& member, const Done<action::Remember>& event);
  Step on(Context& member, const Done<action::Pause>& event);
  Step on(Context& member, const Done<action::TakeSurvey>& event);

 private:
  [[nodiscard]] Step probe(Context& member) const;
  [[nodiscard]] Step decide(Context& member);

  OwnView view_;
  Error why_;
  std::optional<verdict::RolledBack> rollback_;
  std::vector<PeerAnswer> answers_;
  bool resumes_ = false;
  RecoveryTimer timer_;
};

/// Cannot read its data, and waits for a sound majority that has it.
class Damaged {
 public:
  Damaged(Error why, bool has_served) : why_(std::move(why)), has_served_(has_served) {}
  Step on(Context& member, const Begin& event);
  Step on(Context& member, const Done<action::InspectDamage>& event);
  Step on(Context& member, const Done<action::Probe>& event);
  static Step on(Context& member, const Done<action::Pause>& event);

 private:
  [[nodiscard]] Step exit(const Context& member) const;

  Error why_;
  bool has_served_;
  std::optional<DamagedDirectory> directory_;
  evidence::DamagePlan plan_;
  std::vector<PeerAnswer> answers_;
  int hopeless_rounds_ = 0;
};

/// Sets its data aside or deletes it. No other state does, except that a recovery sets its own source aside.
struct GivingUp {
  Verdict how;  ///< SetAside or Discard
  std::optional<StateCopy> copy{};
  std::string damage{};
  bool is_ordered = false;  ///< by an operator

  [[nodiscard]] action::RecordPeers note(const Context& member) const;
  Step on(Context& member, const Begin& event) const;
  Step on(Context& member, const Done<action::RecordPeers>& event) const;
  Step on(Context& member, const Done<action::GiveUp>& event) const;
};

/// Founds the successor of a cluster, unless a quorum or a newer copy shows in time.
class Recovering {
 public:
  static Step on(Context& member, const Begin& event);
  Step on(Context& member, const Done<action::ReserveIncarnation>& event);
  Step on(Context& member, const Done<action::ReadData>& event);
  Step on(Context& member, const Done<action::TakeSurvey>& event);
  static Step on(Context& member, const Done<action::Pause>& event);
  Step on(Context& member, const Done<action::Recover>& event);
  static Step on(Context& member, const Done<action::UseRecoveryId>& event);

 private:
  [[nodiscard]] Step recover(Context& member) const;

  Instant certain_since_{};
  Findings findings_;
  StateCopy source_;
};

using State = std::variant<Inspecting, Empty, Checking, Serving, Excluded, Damaged, GivingUp, Recovering>;
struct Step : std::variant<Action, State> {
  using variant::variant;
};

/// Damaged for corruption, else the exit.
[[nodiscard]] Step after_failure(const Context& member, const Error& why);
/// Serves in the cluster that expects this member.
[[nodiscard]] Step join(Context& member, const start::Join& step, bool standby);
/// Requires an order. `own` is the closed data.
[[nodiscard]] Step obey(Context& member, const StateCopy& own);

}  // namespace conclave::lifecycle
