#pragma once

#include <optional>
#include <string>

#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// The leader's record of where the cluster has a backup (raft::Timeline::backup_place), and the alarm backup-missing.
class BackupRecord {
 public:
  BackupRecord(const Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  /// What the leader should record now. It depends only on the settings and on the leader's own backup, so members with different
  /// options change the record at most once for each change of leader.
  [[nodiscard]] std::string next_place() const;
  void tick();
  /// Adds the alarm, if this member leads a cluster that had a backup and keeps none. The location is only in `status.backup`,
  /// which clients without the role root do not get.
  void add_alarm(StatusReply& status) const;

 private:
  void send_heartbeat();
  [[nodiscard]] bool lacks_backup() const;
  [[nodiscard]] std::string problem() const;

  const Context& context_;
  Proposals& proposals_;
  std::optional<Instant> lacking_since_;
  bool missing_ = false;
  Instant next_heartbeat_{};
};

}  // namespace conclave::engine
