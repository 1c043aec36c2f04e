#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/backup_status.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::shipper {

/// Where a continuous backup is kept, and how.
struct Plan {
  std::string to;                                ///< a directory or s3://BUCKET/PREFIX; empty: there is no backup
  std::string endpoint;                          ///< URL of the bucket's server; empty: AWS
  std::string key_file;                          ///< empty: not encrypted
  Duration copy_every = std::chrono::hours(24);  ///< how often the whole state is copied
  Duration keep = std::chrono::hours(24 * 7);    ///< how far back every revision can be restored
  bool operator==(const Plan&) const = default;
};
/// Whether it can be followed: place, key file. Nothing is asked of a server.
[[nodiscard]] Result<void> check(const Plan& plan);

/// The intervals and sizes that decide what a backup costs (docs/backup.md).
struct Tuning {
  Duration upload_every = milliseconds(500);  ///< leaves half of the promised second for the upload
  Duration check_every = seconds(10);
  Duration keep_merged_sources = seconds(30);  ///< so that a restore that has listed them can still read them
  std::size_t merge_files = 500;               ///< small segments are merged when there are so many
  std::size_t full_listing_files_max = 3000;   ///< in a larger backup most checks list only the newest copy and its log
  std::size_t chain_files_max = 4000;          ///< more segments since the newest copy, if larger than it, cause a new one
};

/// The member whose log and state are shipped. Two threads of the shipper call, one of them only the functions for copies. Calls
/// may block until the member ends; then they give shutting_down.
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
    bool first_use = false;                   ///< no leader of an earlier term can have written to the plan's place
    bool stopping = false;                    ///< the member takes no more writes and waits for drained()
  };
  [[nodiscard]] virtual Result<Now> now() = 0;
  /// Comes back when there may be a plan with a place.
  virtual void await_plan() = 0;
  /// Entries from `from` on, at least one of those that are there, about so many bytes; none: they were cut.
  [[nodiscard]] virtual Result<std::vector<raft::EntryPtr>> log(Index from, std::size_t bytes) = 0;

  struct Report {
    Duration behind{};  ///< age of the oldest write that cannot be restored yet; it grows until the next report
    Index shipped;      ///< the log is in the backup up to here
    BackupStatus status;
  };
  /// Nothing: this member keeps no backup.
  virtual void report(std::optional<Report> report) = 0;
  /// Answers `Now::stopping`: the shipper has done what it can.
  virtual void drained() = 0;

  struct Piece {
    raft::EntryId last;  ///< what the copy holds
    std::uint64_t total = 0;
    Bytes bytes;
    raft::ClusterSettings settings{};  ///< as of `last`
  };
  /// Of a copy of the state that holds at least what is applied now; offset zero begins it. Nothing: it cannot be made, or is gone.
  [[nodiscard]] virtual Result<std::optional<Piece>> copy(std::uint64_t offset) = 0;
  virtual void end_copy() = 0;
};

/// Keeps the continuous backup while this member leads. One thread ships the log, a second one copies the whole state, and a third
/// one reads both back, merges small segments and removes expired files. A new leader continues where the last one stopped, unless
/// the place holds another history.
class Shipper {
 public:
  /// All references outlive it; `log` is thread-safe.
  Shipper(ClusterId cluster, Member& member, LogSink& log, const Tuning& tuning = {});
  /// Ends what is under way. The member must be ending, too.
  ~Shipper();
  Shipper(const Shipper&) = delete;
  Shipper& operator=(const Shipper&) = delete;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::shipper
