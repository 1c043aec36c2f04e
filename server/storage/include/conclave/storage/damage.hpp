#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

/// What a data directory remembers of damage, and how a damaged one is given up.
namespace conclave::storage {

inline constexpr const char* scrub_record_name = "SCRUB";
/// In set-aside data: it is no copy that a recovery could use.
inline constexpr const char* damaged_mark_name = "DAMAGED";

/// It outlives the data, and is no part of the state: what cannot be read or written is forgotten. In milliseconds since 1970.
struct ScrubRecord {
  std::int64_t last_pass = 0;
  std::vector<std::int64_t> mends{};    ///< of the last day
  std::vector<std::int64_t> rejoins{};  ///< likewise

  [[nodiscard]] static std::int64_t now();
  [[nodiscard]] static ScrubRecord read(const std::filesystem::path& directory);
  void write(const std::filesystem::path& directory) const;
  /// False: nothing was older than a day.
  bool forget_old();
};

/// Whether a member has created what lies there, even if a part of it is missing.
[[nodiscard]] bool looks_like_data_directory(const std::filesystem::path& directory);
[[nodiscard]] bool has_room_for_second_copy(const std::filesystem::path& directory);
/// set_data_aside() if `keep`, else discard_data(), and notes a rejoin in the ScrubRecord.
[[nodiscard]] Result<void> give_up_damaged_data(const std::filesystem::path& directory, const std::string& damage, bool keep);

}  // namespace conclave::storage
