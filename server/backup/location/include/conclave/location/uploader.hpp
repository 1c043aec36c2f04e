#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/backup_status.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/history.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::uploader {

/// The settings of a continuous backup.
struct Plan {
  std::string to;                                ///< a directory or s3://BUCKET/PREFIX; empty: there is no backup
  std::string endpoint;                          ///< URL of the bucket's server; empty: AWS
  std::string key_file;                          ///< empty: not encrypted
  Duration copy_every = std::chrono::hours(24);  ///< the interval between snapshots
  Duration keep = std::chrono::hours(24 * 7);    ///< how far back every revision can be restored
  bool operator==(const Plan&) const = default;
};
/// The member's `own` plan, overridden by the cluster settings.
[[nodiscard]] Plan plan_with(const raft::ClusterSettings& settings, Plan own);
/// Validates the location and the key file. Sends no request.
[[nodiscard]] Result<void> check(const Plan& plan);

/// The intervals and sizes that decide what a backup costs (docs/operate/backup.md).
struct Tuning {
  Duration upload_every = milliseconds(500);  ///< leaves half of the promised second for the upload
  Duration check_every = seconds(10);
  Duration keep_merged_sources = seconds(30);  ///< so that a restore that has listed them can still read them
  std::size_t merge_files = 500;               ///< small segments are merged when there are so many
  std::size_t full_listing_files_max = 3000;   ///< in a larger backup most checks list only the newest snapshot and its log
  std::size_t chain_files_max = 4000;          ///< more segments since the newest snapshot, if larger than it, cause a new one
};

/// The member whose log and state are uploaded. Two threads of the uploader call, one of them only the functions for snapshots.
/// Calls may block until the member ends; then they give shutting_down.
class Member {
 public:
  virtual ~Member() = default;
  struct Now {
    bool leads = false;
    Term term;
    raft::EntryId applied;
    ClusterTime time{};
    Plan plan;
    Revision revision{};
    TimelineId timeline{};
    bool founding = false;                    ///< the timeline is about to be drawn
    bool adopted = false;                     ///< the cluster is older than its timeline
    std::vector<Incarnation> incarnations{};  ///< of all members
    bool first_use = false;                   ///< no leader of an earlier term can have written to the plan's location
    bool stopping = false;                    ///< the member takes no more writes and waits for drained()
    Index durable{};  ///< a member applies what a quorum has flushed, so its own log may end before `applied`
    HistoryOrigin origin{};
    std::string backup_place{};  ///< as in raft::Timeline
  };
  [[nodiscard]] virtual Result<Now> now() = 0;
  /// Blocks until a backup location may be configured.
  virtual void await_plan() = 0;
  /// Returns about `bytes` of entries starting at `from`, at least one if any exists; none if they were compacted.
  /// An entry after `Now::durable` may be missing although it was not compacted.
  [[nodiscard]] virtual Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) = 0;

  struct Report {
    Duration behind{};  ///< age of the oldest write that cannot be restored yet; it grows until the next report
    Index uploaded;     ///< the log is in the backup up to here
    BackupStatus status;
  };
  /// Nothing: this member keeps no backup.
  virtual void report(std::optional<Report> report) = 0;
  /// Answers `Now::stopping`: the uploader has done what it can.
  virtual void drained() = 0;

  struct Piece {
    raft::EntryId last;  ///< what the snapshot holds
    std::uint64_t total = 0;
    Bytes bytes;
    raft::ClusterSettings settings{};     ///< as of `last`
    std::vector<ListedMember> members{};  ///< likewise
    std::vector<std::string> awaited{};   ///< as in backup::Origin
  };
  /// Returns a chunk of a snapshot that includes all entries applied so far. Offset zero starts a new snapshot. Returns nothing if
  /// the snapshot cannot be created or is gone.
  [[nodiscard]] virtual Result<std::optional<Piece>> read_snapshot(std::uint64_t offset) = 0;
  virtual void end_snapshot() = 0;
};

/// Keeps the continuous backup while this member leads. One thread uploads the log, a second one uploads snapshots, and a third
/// one reads both back, merges small segments and removes expired files. A new leader continues where the last one stopped, unless
/// the location holds another history.
class Uploader {
 public:
  /// All references outlive it; `log` is thread-safe.
  Uploader(ClusterId cluster, Member& member, LogSink& log, const Tuning& tuning = {});
  /// Cancels running requests. The member must be shutting down too.
  ~Uploader();
  Uploader(const Uploader&) = delete;
  Uploader& operator=(const Uploader&) = delete;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::uploader
