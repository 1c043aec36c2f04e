#pragma once

#include <cstdint>
#include <optional>

#include "conclave/backup/segment.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// How long entries that only renew leases wait for a write to share their upload.
inline constexpr seconds renewals_upload_every{6};
/// Such an entry changes no key and ends no lease, so a restore that lacks it has lost no write.
[[nodiscard]] bool only_renews(const raft::EntryPtr& entry);

/// Uploads the log in segments that follow each other, whoever leads. Each segment holds only new entries and is written once.
class LogUpload {
 public:
  /// Continues after `end`; without one it starts with the entry applied last.
  LogUpload(const HistoryId& history, Member& member, const Target& target, const std::optional<backup::LogEnd>& end,
            const Member::Now& now);

  enum class Progress : std::uint8_t {
    nothing,  ///< there was nothing new, or only renewals of leases, which wait for some seconds
    all,
    some,  ///< more is there
    gap,   ///< entries were missing: a new chain has begun and a snapshot is needed
  };
  /// Uploads at most one segment. If the member no longer leads, it stops before the entries of the next leader.
  /// The member must have flushed `now.applied`, because an entry that cannot be read counts as compacted.
  [[nodiscard]] Result<Progress> upload(const Member::Now& now);
  /// The next segment depends on no earlier one, so that a new snapshot and it are enough for a restore. It is written even if
  /// there is no new entry.
  void restart_chain(const Member::Now& now);
  [[nodiscard]] Index uploaded() const { return end_.last.index; }

 private:
  HistoryId history_;
  Member& member_;
  const Target& target_;
  const Term term_;
  backup::LogEnd end_;         // of what is in the location
  std::int64_t clock_offset_;  // wall clock minus cluster time, which only a leader knows
  ClusterTime renewals_wait_until_{};
};

}  // namespace conclave::uploader
