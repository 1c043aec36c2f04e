#pragma once

#include <cstdint>
#include <string>

namespace conclave::engine {

/// So many cases of damage within a day raise the alarm disk-failing, and after so many rejoins a member makes no more.
inline constexpr std::uint64_t damage_per_day_max = 3;

/// What a member knows of the soundness of its files. Times are in milliseconds since 1970; zero: never.
struct ScrubStatus {
  bool running = false;
  std::uint64_t read_bytes = 0;    ///< by the running pass, or else by the last
  std::uint64_t begun_pass = 0;    ///< the number of the last pass that has begun; numbers rise until the member restarts
  std::uint64_t ended_pass = 0;    ///< and of the last complete one
  std::int64_t ended_millis = 0;   ///< of the last complete pass
  std::uint64_t mended = 0;        ///< pieces, since the start
  std::uint64_t damaged = 0;       ///< pieces that the last pass could not mend
  std::string problem{};           ///< the first damage that the last pass left, or else the first that it found
  bool needs_rejoin = false;       ///< only a new data directory helps
  std::uint64_t recent_cases = 0;  ///< of damage that was mended or caused a rejoin, within a day
};

}  // namespace conclave::engine
