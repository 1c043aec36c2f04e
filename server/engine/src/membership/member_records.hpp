#pragma once

#include "context.hpp"
#include "maintenance/backup_record.hpp"

namespace conclave::engine {

/// On the leader, writes into the membership what the members report about themselves, and the cluster's timeline. Once a member's
/// incarnation is recorded, a link from another data directory under its name is refused.
class MemberRecords {
 public:
  MemberRecords(Context& context, const BackupRecord& backup)
      : context_(context), backup_(backup), drawn_timeline_(Prng(context.prng).split(2).next() | 1U) {}

  /// Proposes the records if they have changed. If that is not possible now, a later call does it.
  void update();
  /// A new cluster takes no write before its timeline, by which clients and backups tell it from an earlier life.
  [[nodiscard]] bool awaits_first_timeline() const { return context_.core.membership().timeline.founding; }
  /// The operator has accepted the data loss that the timeline names.
  void on_loss_acknowledged() { loss_acknowledged_ = context_.core.is_leader(); }

 private:
  [[nodiscard]] raft::Timeline next_timeline() const;

  Context& context_;
  const BackupRecord& backup_;
  TimelineId drawn_timeline_;  // proposed if this member leads a cluster that has none
  bool loss_acknowledged_ = false;
};

}  // namespace conclave::engine
