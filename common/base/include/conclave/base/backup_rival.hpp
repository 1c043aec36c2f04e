#pragma once

#include <string_view>

namespace conclave {

/// How BackupStatus::error begins while the backup names another cluster as the successor of the one that reports it.
inline constexpr std::string_view backup_has_rival = "another cluster was restored from this backup";

}  // namespace conclave
