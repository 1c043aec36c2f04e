#pragma once

#include <filesystem>

#include "conclave/backup/copy_check.hpp"
#include "session.hpp"

namespace conclave::ctl {

/// Reads a copy of the whole state from a member, with everything up to `revision`, into a file that has its name only when it is
/// whole. It goes on after a broken connection, and begins again with another endpoint when a member is gone.
[[nodiscard]] Result<backup::CopyTotals> download_copy(const Session& session, const std::vector<std::string>& endpoints,
                                                       Revision revision, const backup::Key* key,
                                                       const std::filesystem::path& file);

}  // namespace conclave::ctl
