#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/backup/file_names.hpp"
#include "conclave/location/location.hpp"
#include "target.hpp"

namespace conclave::uploader {

/// The files of the backup as they were last listed, and what reading them back has shown. It makes no requests.
class Inventory {
 public:
  struct File {
    enum class State : std::uint8_t {
      inherited,  ///< it was there when this leader started; read only if the newest state needs it
      unread,     ///< it appeared or changed since
      good,
      bad,
    };
    std::uint64_t bytes = 0;
    std::string version{};
    State state = State::unread;  ///< the last part of a snapshot has the state of the whole snapshot
    std::string problem{};        ///< why it is bad
    SteadyTime read_at{};
    Index last{};  ///< of a good segment: its last entry, and the checksums at its two ends
    std::uint32_t previous = 0;
    std::uint32_t checksum = 0;
  };

  /// Replaces the files whose names start with `prefix` and sort after `after`. Returns the name of one that has vanished, if any.
  std::string update(std::span<const location::FileInfo> listed, std::string_view prefix, std::string_view after);
  /// Must follow update() and forget() before names() is used. Files that appear after the first call are read back.
  void index();
  void forget(const std::string& name) { files_.erase(name); }

  /// Null if there is no such file.
  [[nodiscard]] File* find(const std::string& name);
  [[nodiscard]] const File* find(const std::string& name) const;
  [[nodiscard]] File::State state_of(const std::string& name) const;  ///< bad if there is none
  [[nodiscard]] const backup::BackupFiles& names() const { return names_; }
  [[nodiscard]] std::size_t size() const { return files_.size(); }
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] std::uint64_t bytes_of_snapshot(const backup::SnapshotPartName& last) const;

  /// The files that a restore of the newest state would read.
  struct Chain {
    std::string fault{};  ///< why that restore would fail or miss entries; empty: no reason is known
    std::optional<backup::SnapshotPartName> snapshot{};
    std::vector<backup::SegmentName> segments{};
    std::uint64_t log_bytes = 0;
    bool verified = false;  ///< all of it was read back
  };
  /// `uploaded` was in the backup before the listing began.
  [[nodiscard]] Chain chain(Index uploaded) const;
  /// The snapshot with which the span that can be restored begins.
  [[nodiscard]] backup::SnapshotPartName span_start(const backup::SnapshotPartName& newest) const;

 private:
  void follow_log(Index uploaded, Chain& chain) const;
  void mark_snapshot_unread(const std::string& part_name);

  std::map<std::string, File, std::less<>> files_;
  backup::BackupFiles names_;
  bool indexed_ = false;
};

}  // namespace conclave::uploader
