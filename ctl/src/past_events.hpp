#pragma once

#include <functional>
#include <optional>

#include "session.hpp"

namespace conclave::ctl {

using OnEvents = std::function<bool(const WatchEvents&)>;

struct PastRead {
  std::optional<Revision> oldest;  ///< set if reading ended at a compacted revision: where history begins
};

/// Gives all changes of keys under `prefix` at revisions from `from` to `to`, in order, with the versions before. `to` exists.
/// Ends early when `on_events` gives false. That runs on the caller's thread and may use the session's client. Errors: those of
/// a watch, and timeout after five minutes without a notice.
[[nodiscard]] Result<PastRead> read_past(Session& session, const std::string& prefix, Revision from, Revision to,
                                         const OnEvents& on_events);
/// The same for the keys, first revision and filters of `wanted`.
[[nodiscard]] Result<PastRead> read_past(Session& session, WatchOptions wanted, Revision to, const OnEvents& on_events);

/// Has the newest revision, for reading the past of `prefix` up to now. The user needs no right to other keys.
[[nodiscard]] Result<Header> header_now(Session& session, const std::string& prefix);

}  // namespace conclave::ctl
