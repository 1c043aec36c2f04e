#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "conclave/backup/times.hpp"
#include "session.hpp"

/// Reads the key history: past events, and the times at which revisions were written.
namespace conclave::ctl {

using OnEvents = std::function<bool(const WatchEvents&)>;

struct PastRead {
  std::optional<Revision> oldest;  ///< set if reading ended at a compacted revision: where history begins
};

/// Reads the changes of keys under `prefix` from revision `from` to `to`, in order, with previous values. `to` must exist.
/// Stops early when `on_events` returns false. It runs on the caller's thread and may use the session's client. Errors: those of
/// a watch, and timeout after five minutes without a notice.
[[nodiscard]] Result<PastRead> read_past(Session& session, const std::string& prefix, Revision from, Revision to,
                                         const OnEvents& on_events);
/// The same for the keys, first revision and filters of `wanted`.
[[nodiscard]] Result<PastRead> read_past(Session& session, WatchOptions wanted, Revision to, const OnEvents& on_events);

/// Returns a header with the latest revision. The user needs read permission on `prefix` only.
[[nodiscard]] Result<Header> header_now(Session& session, const std::string& prefix);

using backup::TimeOfDay;
using RevisionTime = RevisionTimePage::Row;

/// Maps between times and revisions, from the samples that a member records about once a second.
class RevisionTimeIndex {
 public:
  /// Reads the samples of the endpoint whose record goes back furthest. One with a suspect clock is the last choice, with a
  /// warning.
  [[nodiscard]] static Result<RevisionTimeIndex> read(const Session& session);

  /// The latest revision at `time`. Errors: invalid_argument, naming the earliest recorded time.
  [[nodiscard]] Result<Revision> revision_at(TimeOfDay time) const;
  [[nodiscard]] TimeOfDay oldest() const { return notes_.front().time; }
  /// Where the record begins. revision_at(oldest()) is later if several revisions were noted in that millisecond.
  [[nodiscard]] Revision first_revision() const { return notes_.front().revision; }
  /// An upper bound of the time at which `revision` was written.
  [[nodiscard]] TimeOfDay time_of(Revision revision) const;

 private:
  explicit RevisionTimeIndex(std::vector<RevisionTime> notes) : notes_(std::move(notes)) {}
  std::vector<RevisionTime> notes_;  // ascending by revision, at least one
};

/// Parses a time, or a duration as an age.
[[nodiscard]] Result<TimeOfDay> parse_moment(const std::string& text);
/// The latest revision at the time or age that `text` names.
[[nodiscard]] Result<Revision> revision_at(const Session& session, const std::string& text);

}  // namespace conclave::ctl
