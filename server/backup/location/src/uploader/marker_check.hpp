#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/location/location.hpp"

namespace conclave::uploader {

/// Checks that a restore from the configured location would arrive at this cluster's backup and accept it. Small files decide that
/// (location/succession.hpp), and other clusters write them: a restore drill with copied options does.
class MarkerCheck {
 public:
  struct Backup {
    std::string location;  ///< as configured
    std::string place;     ///< of this timeline's files: `location`, or a place below it
    std::string endpoint;
    TimelineId timeline;
  };
  /// `over` as in location::open_location().
  MarkerCheck(Backup backup, const std::atomic<bool>& over);

  /// The prefixes that a listing of the place must cover for run().
  [[nodiscard]] std::vector<std::string_view> prefixes() const;
  /// Returns what is wrong and the remedy; empty: nothing is. `listed` are files of the place.
  [[nodiscard]] Result<std::string> run(std::span<const location::FileInfo> listed);
  /// Whether the last run found another cluster in this one's place.
  [[nodiscard]] bool has_rival() const { return has_rival_; }

 private:
  [[nodiscard]] bool is_first_timeline() const { return backup_.place == home_; }
  [[nodiscard]] Result<std::string> check_as_successor();
  [[nodiscard]] Result<std::string> check_unannounced(location::Location& root, bool has_successors);
  [[nodiscard]] Result<std::string> check_rivals(const std::vector<std::string>& announced);

  const Backup backup_;
  const std::string home_;  // has the successor files: the location, or a cluster folder in it
  const std::atomic<bool>& over_;
  std::unique_ptr<location::Location> root_;  // opened at the first use
  std::string own_file_;                      // the successor file of this timeline, as last seen
  std::uint64_t checks_until_others_ = 0;
  bool has_rival_ = false;
};

}  // namespace conclave::uploader
