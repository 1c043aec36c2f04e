#pragma once

#include <map>
#include <optional>
#include <string>

#include "conclave/backup/file_names.hpp"
#include "conclave/restore/location_source.hpp"

namespace conclave::restore {

/// A continuous backup as a whole: its files without the skipped ones, whose they are, and which moments they cover.
class LocationReader {
 public:
  /// Both references outlive it.
  LocationReader(location::Location& store, const Reading& reading) : store_(store), reading_(reading) {}

  /// May be called again: the leader merges and removes files while a restore runs.
  [[nodiscard]] Result<void> list();
  [[nodiscard]] const backup::BackupFiles& files() const { return files_; }
  [[nodiscard]] location::Location& store() const { return store_; }
  [[nodiscard]] const Reading& reading() const { return reading_; }

  /// wrong_cluster if the claims, the snapshots or the two ends of the log are not of one history. A restore reads only one
  /// snapshot and the log after it, so it would not meet the other history by itself.
  [[nodiscard]] Result<void> check_one_history();
  /// Needs a complete snapshot.
  [[nodiscard]] Result<BackupSpan> span();

  struct Witness {
    std::string file;
    HistoryId history;
  };
  [[nodiscard]] Unexpected two_histories(const Witness& one, const Witness& other, const std::string& evidence = {}) const;
  /// The error with the file's path in front, and with advice where a flag helps.
  [[nodiscard]] Unexpected bad_file(const std::string& name, const Error& why) const;

 private:
  /// Nothing if the file is gone or its head is damaged; whoever needs the file will report that.
  [[nodiscard]] Result<std::optional<backup::Labels>> head_of(const std::string& name);

  location::Location& store_;
  const Reading& reading_;
  backup::BackupFiles files_;
  std::map<std::string, std::optional<backup::Labels>> heads_;
};

}  // namespace conclave::restore
