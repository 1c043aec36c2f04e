#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "auditor.hpp"
#include "inspection.hpp"
#include "log_upload.hpp"
#include "snapshot_thread.hpp"

namespace conclave::uploader {

/// One leader's work on one backup: it lasts while term, timeline and plan stay the same. Uploads the log, orders snapshots, and
/// turns the auditor's findings into repairs and reports. Only the uploader's main thread uses it.
class LeaderTask {
 public:
  /// Shared by successive tasks.
  struct Context {
    ClusterId cluster;
    Member& member;
    LogSink& log;
    Tuning tuning;
    const std::atomic<bool>& over;
    SnapshotThread& snapshots;
    FailureLog& failures;
  };
  LeaderTask(const Context& context, const Member::Now& now);
  ~LeaderTask();
  LeaderTask(const LeaderTask&) = delete;
  LeaderTask& operator=(const LeaderTask&) = delete;

  [[nodiscard]] bool applies_to(const Member::Now& now) const;
  /// Does what is due and reports to the member. Returns how long to wait before the next call.
  [[nodiscard]] Duration pass(const Member::Now& now);
  /// Whether a member that stops has nothing to wait for: the last pass left no write behind, or the location is not ours.
  [[nodiscard]] bool is_drained() const { return drained_; }
  /// Uploads the rest of this term after the member has lost the leadership: the next leader may be stopping, too.
  void hand_over(const Member::Now& now);
  /// If the cluster has moved or stopped its backup, says so in the old location, which would else pass for the newest state.
  void mark_if_discontinued(const Member::Now& now);

 private:
  /// What the member had applied at one moment, and so what the next upload must reach.
  struct Goal {
    raft::EntryId applied;
    Revision revision;
    SteadyTime at;
  };
  [[nodiscard]] Result<Duration> step(const Member::Now& now);
  [[nodiscard]] Result<Duration> upload(const Goal& goal, const Member::Now& now);
  [[nodiscard]] Result<void> begin(const Member::Now& now);
  [[nodiscard]] Result<void> warn_if_unexpected(const Inspection& inspection);
  [[nodiscard]] Unexpected refuse(const Conflict& conflict);
  void mark_previous_location();
  [[nodiscard]] Result<void> remove_discontinued_mark();
  void review(const Member::Now& now);
  void repair_hole(Index after);
  void warn_of_earlier_hole();
  void order_snapshot();
  void warn(const std::string& text);
  [[nodiscard]] bool is_restorable() const { return !awaits_snapshot_ && fault_.empty(); }
  void note_problems(const std::optional<Error>& failure);
  void log_markers();
  void report();

  const Context context_;
  const Member::Now first_;  // the member's state when the task began
  const HistoryId self_;
  Plan plan_;  // that of `first_`, with the place of this timeline at its location
  Target target_;
  std::optional<Conflict> conflict_;
  std::optional<LogUpload> log_upload_;  // none until the location was inspected, and during a conflict
  std::unique_ptr<Auditor> auditor_;     // likewise
  Auditor::Findings findings_;
  std::optional<Goal> goal_;  // kept until this member has flushed it

  bool has_tried_mark_ = false;
  bool awaits_snapshot_ = false;
  std::uint64_t valid_round_ = 1;  // earlier findings do not know the newest snapshot that was needed
  std::string fault_;              // until a check finds the backup whole again
  int repairs_ = 0;                // since it was last read back completely
  SteadyTime next_repair_;
  Index hurried_after_;
  std::string loss_;
  std::string logged_markers_;

  SteadyTime had_all_;
  SteadyTime warned_at_;
  bool drained_ = false;
  bool uploads_fail_ = false;
  FailureLog housekeeping_failures_;
  BackupStatus status_;
};

}  // namespace conclave::uploader
