#pragma once

#include <string>
#include <vector>

#include "conclave/locksmith_core/reboot_calendar.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/locksmith_fleet/host.hpp"

namespace conclave::locksmith::fleet {

struct AgentCore;

/// Gathers the machine's need, and the facts that may_go_down() judges.
class ConditionMonitor {
 public:
  explicit ConditionMonitor(AgentCore& agent);
  [[nodiscard]] Result<void> load_zone();

  /// The conditions as they were last checked, with the windows and the registration as they are now.
  [[nodiscard]] Now now() const;
  [[nodiscard]] bool uses_slot() const;
  [[nodiscard]] bool is_held() const { return !checked_.hold.empty(); }
  [[nodiscard]] const MemberChecks& cluster() const { return checked_.cluster; }
  /// What the present need would take the machine down for.
  [[nodiscard]] Purpose purpose() const;

  /// Of the group.
  struct LastRead {
    bool is_known = false;
    ClusterId cluster{};
    Policy policy{};
    bool rests_after_release = false;
    std::string trouble{};  ///< with the store or the policy
  };
  [[nodiscard]] const LastRead& last_read() const { return last_read_; }
  void use(const GroupView& view);
  /// After the client has found its cluster replaced.
  Detached pause_if_rolled_back();
  void note_trouble(std::string trouble) { last_read_.trouble = std::move(trouble); }
  /// Stores what a service has said against the drain.
  void note_objection(const Obstacle& objection);
  void forget_checks() { checked_.checked = false; }

  void check_need();
  /// Checks the conditions if the machine waits, and then reports its need.
  void check_while_waiting();
  /// Asks again whether a service still objects.
  void poll_objection();
  /// Always asks the services. `all`: checks everything else too.
  void poll_during_drain(bool all);
  /// Answers todo::Look. `missing_report` is for happened::Looked.
  Detached look(std::string missing_report);

 private:
  struct Checked {
    MachineChecks machine{};
    MemberChecks cluster{};
    std::vector<SlotView> other_slots{};
  };
  Task<Result<Checked>> check_host(bool is_draining);
  /// Adds the slots that matter to may_go_down().
  Task<Result<Checked>> with_other_slots(Checked checked, Call call);
  void store(Checked checked);
  Detached refresh(bool is_draining);
  Task<Result<happened::Looked>> look_at_group(Checked checked, std::string missing_report);
  Task<Result<bool>> await_registration(Call call);
  void poll_services();
  void check_cluster_id(const GroupView& view);

  AgentCore& agent_;
  RebootCalendar calendar_;
  Conditions checked_{.checked = false};
  LastRead last_read_;
  // The calls of the host that must not be made twice at once.
  bool is_polling_need_ = false;
  bool is_polling_services_ = false;
  bool is_refreshing_ = false;
  int replacements_to_check_ = 0;
  std::uint64_t looks_ = 0;  ///< each one outdates the checks that are running
};

}  // namespace conclave::locksmith::fleet
