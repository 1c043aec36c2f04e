#pragma once

#include <chrono>
#include <cstddef>

/// The bounds of the bucket client. docs/reference/buckets.md states them for operators.
namespace conclave::location {

constexpr std::size_t response_bytes_max = std::size_t{64} << 20;

/// An attempt fails when no byte moves for this long, connecting included.
constexpr std::chrono::seconds stall_timeout{10};
constexpr std::chrono::seconds attempt_timeout{120};
constexpr int attempts_max = 6;
/// Doubles with each retry.
constexpr std::chrono::milliseconds first_retry_pause{200};
/// No retry starts later than this after the first failure. It is shorter than stall_timeout, so a server that hangs gets two
/// attempts, and the leader knows the cause before the alarm backup-behind is due.
constexpr std::chrono::seconds retry_window{9};
static_assert(retry_window < stall_timeout);

/// Google Cloud Storage and Cloudflare R2 allow one write a second to an object name.
constexpr std::chrono::milliseconds same_name_interval{1000};
/// S3 may return empty pages while it skips delete markers, but a listing that never advances has to end.
constexpr int empty_pages_max = 10'000;

/// Temporary credentials are renewed this long before they expire, or halfway through their life if that is later.
constexpr std::chrono::minutes refresh_margin{15};
/// The pause after a failed renewal while the old credentials are still valid.
constexpr std::chrono::seconds refresh_retry_pause{60};
constexpr std::chrono::seconds process_timeout{20};
/// For an AWS configuration file, a token file and the output of a credential_process.
constexpr std::size_t settings_bytes_max = std::size_t{4} << 20;

}  // namespace conclave::location
