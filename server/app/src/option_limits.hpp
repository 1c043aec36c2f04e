#pragma once

#include <cstdint>

#include "conclave/base/time.hpp"

/// The ranges of the options that etcd has too.
namespace conclave::app::option_limits {

inline constexpr Duration heartbeat_min = milliseconds(10);
inline constexpr Duration heartbeat_max = seconds(10);
inline constexpr Duration election_min = milliseconds(50);
inline constexpr Duration election_max = seconds(60);
inline constexpr Duration retention_min = seconds(1);
inline constexpr Duration retention_max = std::chrono::hours(24 * 365);
inline constexpr Duration progress_min = milliseconds(100);
inline constexpr Duration progress_max = std::chrono::hours(1);
inline constexpr std::uint64_t snapshot_entries_min = 100;
inline constexpr std::uint64_t snapshot_entries_max = 1'000'000'000;
inline constexpr std::uint64_t request_bytes_min = 4096;
inline constexpr std::uint64_t request_bytes_max = 10ULL << 20;
inline constexpr std::uint64_t txn_ops_max = 10'000;
inline constexpr std::uint64_t streams_max = 1'000'000;
inline constexpr std::uint64_t data_bytes_min = 1ULL << 20;  ///< of the quota and of the history
inline constexpr std::uint64_t data_bytes_max = 1ULL << 40;

}  // namespace conclave::app::option_limits
