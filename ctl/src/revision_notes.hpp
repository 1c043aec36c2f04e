#pragma once

#include <vector>

#include "conclave/backup/times.hpp"
#include "session.hpp"

namespace conclave::ctl {

using backup::TimeOfDay;
using RevisionTime = RevisionTimePage::Row;

/// When revisions came, as a member noted it about once a second.
class RevisionNotes {
 public:
  /// Of the endpoint whose notes go back furthest.
  [[nodiscard]] static Result<RevisionNotes> read(const Session& session);

  /// The newest one at that time. Errors: invalid_argument, with the oldest time that is known.
  [[nodiscard]] Result<Revision> revision_at(TimeOfDay time) const;
  [[nodiscard]] TimeOfDay oldest() const { return notes_.front().time; }
  /// When a revision had come at the latest.
  [[nodiscard]] TimeOfDay time_of(Revision revision) const;

 private:
  explicit RevisionNotes(std::vector<RevisionTime> notes) : notes_(std::move(notes)) {}
  std::vector<RevisionTime> notes_;  // ascending by revision, at least one
};

/// A time, or a duration: so long ago.
[[nodiscard]] Result<TimeOfDay> parse_moment(const std::string& text);
/// The revision then.
[[nodiscard]] Result<Revision> revision_at(const Session& session, const std::string& text);

}  // namespace conclave::ctl
