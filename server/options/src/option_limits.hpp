#pragma once

#include <cstdint>

#include "conclave/base/time.hpp"

/// The ranges of the options that etcd has too. Those of cluster settings are in conclave/base/limits.hpp.
namespace conclave::options::option_limits {

inline constexpr Duration heartbeat_min = milliseconds(10);
inline constexpr Duration heartbeat_max = seconds(10);
inline constexpr Duration election_min = milliseconds(50);
inline constexpr Duration election_max = seconds(60);
inline constexpr Duration progress_min = milliseconds(100);
inline constexpr Duration progress_max = std::chrono::hours(1);
inline constexpr std::uint64_t snapshot_entries_min = 100;
inline constexpr std::uint64_t snapshot_entries_max = 1'000'000'000;
inline constexpr std::uint64_t streams_max = 1'000'000;

}  // namespace conclave::options::option_limits
