#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "conclave/backup/segment.hpp"
#include "inventory.hpp"

namespace conclave::uploader {

/// Keeps the number of files small: merges small segments, once, and removes what is merged or too old. It never removes a file
/// that appeared under this leader and has not been read back, because that file may belong to another history.
class Housekeeping {
 public:
  /// All references outlive it.
  Housekeeping(const Target& target, Inventory& inventory, const Tuning& tuning)
      : target_(target), inventory_(inventory), tuning_(tuning) {}

  struct Retention {
    milliseconds keep;
    std::int64_t wall_millis = 0;
    ClusterTime cluster_time;
  };
  /// Decides what to do, after a listing that showed a healthy backup. A revision expires only if it is older than `keep` by both
  /// clocks: the time of day can be set, but cluster time never runs ahead. May read one segment for each old snapshot.
  void plan(const Retention& retention);
  void cancel();
  [[nodiscard]] bool idle() const { return merges_.empty() && removals_.empty(); }
  /// Makes at most three requests. After an error nothing happens until the next plan().
  [[nodiscard]] Result<void> step();
  /// The first entry of the oldest segment that was merged since the last call; zero: none was.
  [[nodiscard]] Index take_merged_from();

 private:
  using Run = std::vector<backup::SegmentName>;

  /// Returns how many of the oldest segments expire.
  std::size_t plan_expiry(const Retention& retention);
  /// The cluster time of the snapshot's last entry, or a later one.
  ClusterTime stamp_of(Index snapshot, ClusterTime now);
  void plan_removal_of_sources(std::size_t from);
  void plan_merges(std::size_t from);
  [[nodiscard]] Result<void> merge_step();

  const Target& target_;
  Inventory& inventory_;
  const Tuning& tuning_;
  std::deque<Run> merges_;
  std::vector<backup::Segment> sources_;  // of the first run, as far as they are read
  std::deque<std::string> removals_;
  struct Stamp {
    ClusterTime time;
    bool is_final = false;
  };
  std::map<Index, Stamp> stamps_;  // of the snapshots that are old by the time of day
  Index merged_from_;
  Index unmergeable_to_;  // runs up to here were tried and do not form one chain
};

}  // namespace conclave::uploader
