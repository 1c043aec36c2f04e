#pragma once

#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "conclave/locksmith_core/windows.hpp"

namespace conclave::locksmith::daemon {

/// What the daemon has observed on its machine and wants to know again after a restart. Unlike the journal, notes may be lost: the
/// machine then waits where it could have gone on, but never the reverse.
struct Notes {
  WallMillis needed_since = 0;
  WallMillis sentinel_at_drain = 0;   ///< the modification time of the sentinel file at the last drain
  std::string sentinel_renewed_in{};  ///< the boot in which it was last found to be newer than that
  /// While the machine is drained: the health commands that passed just before.
  std::optional<std::vector<std::string>> passed_before_drain{};
  std::string drained_in{};  ///< the boot in which they passed
  /// Those of them that failed just after the last drain. They cannot pass before the post-reboot hooks.
  std::vector<std::string> broken_by_drain{};
  std::string needed_in{};  ///< the boot of `needed_since`
  bool operator==(const Notes&) const = default;
};

/// Thread-safe.
class NotesFile {
 public:
  /// A file that is missing or cannot be parsed has no notes.
  explicit NotesFile(std::filesystem::path path);
  [[nodiscard]] Notes get() const;
  /// Writes the file if `change` changes anything, and returns the new notes. A failure to write is logged.
  Notes update(const std::function<void(Notes&)>& change);

 private:
  std::filesystem::path path_;
  mutable std::mutex mutex_;
  Notes notes_;
};

}  // namespace conclave::locksmith::daemon
