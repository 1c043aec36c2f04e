#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The ranges of what is both an option of conclaved and a cluster setting. Clients may rely on them.
namespace conclave::limits {

/// Every member admits this many operations, and as many compares, in one transaction. The recipes, `conclavectl undo` and the
/// partial restore size their transactions by it.
inline constexpr std::size_t txn_ops_min = 128;
inline constexpr std::size_t txn_ops_max = 10'000;

inline constexpr std::size_t request_bytes_min = 4096;
/// No cluster admits a larger value. Below it the members decide, so a client must not refuse one.
inline constexpr std::size_t request_bytes_max = std::size_t{10} << 20U;

/// Of the quota and of the history.
inline constexpr std::uint64_t data_bytes_min = 1ULL << 20U;
inline constexpr std::uint64_t data_bytes_max = 1ULL << 40U;

inline constexpr std::chrono::milliseconds retention_min = std::chrono::seconds(1);
inline constexpr std::chrono::milliseconds retention_max = std::chrono::days(365);

}  // namespace conclave::limits
