#pragma once

#include <cstdint>
#include <filesystem>

namespace conclave::storage {

/// When a program that has the default retention of seven days first opened this data directory, in milliseconds since 1970. If the
/// directory has no sound record of that, it is `now_millis`, which is then recorded. A record that is lost or cannot be written
/// only keeps old history for longer, so nothing is flushed and nothing fails.
[[nodiscard]] std::int64_t note_upgrade_time(const std::filesystem::path& root, std::int64_t now_millis);

}  // namespace conclave::storage
