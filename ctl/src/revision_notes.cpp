#include "revision_notes.hpp"

#include <algorithm>
#include <utility>

namespace conclave::ctl {
namespace {

Result<std::vector<RevisionTime>> all_revision_times(Client& member) {
  std::vector<RevisionTime> times;
  for (Revision from;; from = times.back().revision) {
    const auto page = response_as<RevisionTimePage>(member.submit(AdminRequest{AdminRequest::RevisionTimes{from}}).get());
    if (!page) return fail(page.error());
    for (const RevisionTime& row : page->rows)
      if (times.empty() || row.revision > times.back().revision) times.push_back(row);
    if (!page->more || times.empty() || times.back().revision <= from) return times;
  }
}

}  // namespace

Result<RevisionNotes> RevisionNotes::read(const Session& session) {
  std::vector<RevisionTime> longest;
  Error last{Errc::unsupported, "no member has noted when revisions came"};
  for (const std::string& endpoint : session.endpoints()) {
    auto link = session.client_of(endpoint, true);
    if (!link) return fail(link.error());
    auto notes = all_revision_times(*link);
    if (!notes)
      last = {notes.error().code, endpoint + ": " + notes.error().context};
    else if (!notes->empty() && (longest.empty() || notes->front().time < longest.front().time))
      longest = std::move(*notes);
  }
  if (longest.empty()) return fail(last);
  return RevisionNotes(std::move(longest));
}

/// A clock that was set back leaves notes whose times do not ascend: the newest one counts that is not after `time`.
Result<Revision> RevisionNotes::revision_at(TimeOfDay time) const {
  const auto newest = std::find_if(notes_.rbegin(), notes_.rend(), [&](const RevisionTime& note) { return note.time <= time; });
  if (newest != notes_.rend()) return newest->revision;
  return fail(Errc::invalid_argument, "nobody knows what was at " + backup::text_of_time(time) + "; the oldest note is of " +
                                          backup::text_of_time(notes_.front().time));
}

TimeOfDay RevisionNotes::time_of(Revision revision) const {
  const auto after = std::ranges::lower_bound(notes_, revision, {}, &RevisionTime::revision);
  return after == notes_.end() ? notes_.back().time : after->time;
}

Result<TimeOfDay> parse_moment(const std::string& text) {
  // A bare number is seconds, as in every other option of conclavectl. "12:30" is a time of day to most people, not an age.
  if (const auto ago = parse_duration(text); ago && text.find(':') == std::string::npos) return backup::time_now() - *ago;
  return backup::parse_time(text);
}

Result<Revision> revision_at(const Session& session, const std::string& text) {
  const auto time = parse_moment(text);
  if (!time) return fail(time.error());
  const auto notes = RevisionNotes::read(session);
  if (!notes) return fail(notes.error());
  const auto revision = notes->revision_at(*time);
  if (revision && revision->is_zero())
    return fail(Errc::invalid_argument, "nothing had been written at " + backup::text_of_time(*time));
  return revision;
}

}  // namespace conclave::ctl
