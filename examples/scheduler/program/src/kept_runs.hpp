#pragma once

#include <chrono>
#include <filesystem>
#include <optional>

#include "run_files.hpp"

namespace conclave::scheduler {

/// Renames a run's directory and deletes it on another thread: a large tree must not block the thread that renews the agent's
/// lease.
void remove_aside(const std::filesystem::path& directory);

/// Serves the output and files of an agent's runs, and keeps them for `keep` after a run has finished.
class KeptRuns {
 public:
  KeptRuns(std::filesystem::path runs, std::chrono::seconds keep) : runs_(std::move(runs)), keep_(keep) {}

  /// Call this after a run was reported. Its directory is kept only if it holds files or output that the store lacks.
  void add(const RunFiles& files, const RunRecord& end) const;
  /// Deletes expired runs, those beyond 10,000, and a quarter if less than a tenth of the disk is free. The schedule with the most
  /// runs loses its oldest first; submitted jobs count as one schedule.
  void tidy(std::filesystem::file_time_type now = std::filesystem::file_time_type::clock::now());
  /// Implements Executor::read().
  [[nodiscard]] Result<OutputPiece> read(const RunId& run, const std::string& file, std::uint64_t from, std::size_t most) const;

 private:
  [[nodiscard]] bool are_ages_reliable(std::filesystem::file_time_type now);

  std::filesystem::path runs_;
  std::chrono::seconds keep_;
  std::optional<std::filesystem::file_time_type> booted_;  // by the clock as it was at the last tidy()
  std::chrono::seconds reliable_from_{};                   // since the boot
};

}  // namespace conclave::scheduler
