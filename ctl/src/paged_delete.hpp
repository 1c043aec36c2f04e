#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "session.hpp"
#include "undo_plan.hpp"

/// Deletions of more keys than one request may change. They span many revisions, which `undo` must revert together.
namespace conclave::ctl {

struct PageOptions {
  bool previous = false;
  std::vector<Guard> guards;
};
/// Deletes `ranges`, which are parts of `keys`, page after page, in key order. Prints on standard error that this is not atomic
/// and, also after a failure, the undo command.
[[nodiscard]] Result<Answer<DeleteResult>> delete_in_pages(Session& session, const Keys& keys, const std::vector<Keys>& ranges,
                                                           const PageOptions& options);
/// Prints the undo command for a large deletion that one request made.
void advise_undo_if_large(const Keys& keys, const Answer<DeleteResult>& answer);

struct PagedDelete {
  RevisionRange revisions;
  std::uint64_t keys = 0;
  std::string prefix;  ///< common to all its keys
};
/// The command line that reverts `deletion`.
[[nodiscard]] std::string undo_command(const PagedDelete& deletion);

/// The deletion under `prefix` of which `revision` seems to be one page. History does not link pages, so this is a guess from their
/// size and order, good for a warning only. `now` is the newest revision.
[[nodiscard]] std::optional<PagedDelete> guess_paged_delete(Session& session, const std::string& prefix, Revision revision,
                                                            Revision now);

}  // namespace conclave::ctl
