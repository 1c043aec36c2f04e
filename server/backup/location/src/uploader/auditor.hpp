#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "housekeeping.hpp"
#include "marker_check.hpp"
#include "read_back.hpp"

namespace conclave::uploader {

/// Checks on its own thread whether the backup can be restored: it lists the location at regular times and reads back every
/// file that is new or has changed. While the backup is healthy it also does the housekeeping. It stops for good at a conflict.
class Auditor {
 public:
  struct Order {
    HistoryId self;
    bool adopted = false;  ///< the cluster is older than its timeline
    Plan plan;             ///< with the place of this timeline
    std::string location;  ///< as configured
    std::shared_ptr<const backup::Key> key;
    Tuning tuning;
  };
  [[nodiscard]] static Result<std::unique_ptr<Auditor>> start(Order order);
  ~Auditor();
  Auditor(const Auditor&) = delete;
  Auditor& operator=(const Auditor&) = delete;

  struct Findings {
    std::uint64_t round = 0;  ///< of the listing that they rest on; zero: there was none yet
    SteadyTime listed_at{};   ///< or when the auditor started
    std::int64_t checked_millis = 0;
    std::optional<Conflict> conflict{};
    std::optional<Error> error{};               ///< the location cannot be listed or read
    std::optional<Error> housekeeping_error{};  ///< files pile up, but the backup is not harmed
    std::string fault{};                        ///< why the newest state cannot be restored
    std::string markers{};                      ///< why a restore would not take this backup, and the remedy
    bool has_rival = false;                     ///< as in BackupStatus
    bool verified = false;                      ///< all files of the newest state were read back
    std::string loss{};                         ///< the last older file whose loss shortened the span
    std::optional<backup::SnapshotPartName> span_start{};
    bool has_hole = false;   ///< a snapshot is older than `span_start`
    Index overlong_after{};  ///< the newest snapshot, if too many segments follow it
    std::uint64_t bytes = 0;
    std::uint64_t files = 0;
  };
  [[nodiscard]] Findings findings() const;
  /// From now on the backup must reach this entry. Nothing expires before the first call.
  void expect(Index uploaded, ClusterTime now);
  /// Lists the location at once. Returns the first round that will reflect everything written so far.
  std::uint64_t check_now();

 private:
  explicit Auditor(Order order);
  void run();
  [[nodiscard]] bool wait_for_work();
  [[nodiscard]] Result<void> check();
  [[nodiscard]] Result<void> list(bool whole);
  [[nodiscard]] Result<void> check_claims();
  void work();
  void assess();
  void publish();

  const Order order_;
  std::atomic<bool> over_ = false;

  // Of the thread.
  Target target_;
  Inventory inventory_;
  ReadBack read_back_;
  Housekeeping housekeeping_;
  MarkerCheck marker_check_;
  std::vector<location::FileInfo> listed_;  // by the current check
  Inventory::Chain chain_;
  Findings current_;
  Index listed_uploaded_;  // what was expected when the last listing began
  SteadyTime listed_whole_at_;
  SteadyTime next_check_;
  SteadyTime next_work_;
  std::string lost_file_;  // since the last assess()
  std::optional<Error> list_error_;
  std::optional<Error> read_error_;

  mutable std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  Findings published_;
  Index uploaded_;
  ClusterTime cluster_time_{};
  std::uint64_t rounds_begun_ = 0;
  std::uint64_t round_wanted_ = 0;
  std::thread thread_;
};

}  // namespace conclave::uploader
