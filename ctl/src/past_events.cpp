#include "past_events.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <deque>
#include <mutex>
#include <optional>

#include "conclave/base/alarms.hpp"

namespace conclave::ctl {
namespace {

/// Hands the notices of a watch from the client's thread to the one that prints them.
class PastNotices {
 public:
  /// Blocks the client's thread while the queue is full; the server holds back the remaining events.
  void push(const WatchNotice& notice) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiting_.size() < waiting_max || closed_; });
    if (!closed_) waiting_.push_back(notice);
    changed_.notify_all();
  }

  /// Returns nullopt on timeout.
  std::optional<WatchNotice> pop(std::chrono::milliseconds timeout) {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, timeout, [&] { return !waiting_.empty(); })) return std::nullopt;
    WatchNotice notice = std::move(waiting_.front());
    waiting_.pop_front();
    changed_.notify_all();
    return notice;
  }

  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    changed_.notify_all();
  }

 private:
  static constexpr std::size_t waiting_max = 1000;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<WatchNotice> waiting_;
  bool closed_ = false;
};

Result<PastRead> take_until(PastNotices& notices, Revision to, const OnEvents& on_events) {
  // A member sends nothing while it scans history that has no matching key.
  constexpr std::chrono::minutes idle_max(5);
  while (const auto notice = notices.pop(idle_max)) {
    if (const auto* events = std::get_if<WatchEvents>(&*notice)) {
      if (events->revision > to || !on_events(*events) || events->revision == to) return PastRead{};
    } else if (const auto* progress = std::get_if<WatchProgress>(&*notice)) {
      if (progress->revision >= to) return PastRead{};
    } else if (const auto* ended = std::get_if<WatchEnded>(&*notice)) {
      if (ended->reason.code == Errc::compacted) return PastRead{ended->oldest};
      return fail(ended->reason);
    }
  }
  return fail(Errc::timeout, "no response from the cluster for five minutes while reading the history");
}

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

/// Whether the member's clock is wrong now, or was set back while it recorded these times.
bool has_suspect_clock(Client& member, const std::vector<RevisionTime>& times) {
  constexpr std::chrono::seconds tolerance(5);
  const auto goes_back = [&](const RevisionTime& one, const RevisionTime& next) { return next.time + tolerance < one.time; };
  if (std::ranges::adjacent_find(times, goes_back) != times.end()) return true;
  if (times.back().time > backup::time_now() + tolerance) return true;
  const auto status = member.status();
  return status && is_raised(AlarmId::clock_skew, status->alarms);
}

}  // namespace

Result<PastRead> read_past(Session& session, const std::string& prefix, Revision from, Revision to, const OnEvents& on_events) {
  return read_past(session, {.keys = Keys::prefix(prefix), .from = from, .want_previous = true}, to, on_events);
}

Result<PastRead> read_past(Session& session, WatchOptions wanted, Revision to, const OnEvents& on_events) {
  if (wanted.from > to) return PastRead{};
  PastNotices notices;
  // The watch's thread blocks until `on_events` returns, so the watch needs a client that `on_events` does not use.
  auto client = session.another_client();
  if (!client) return fail(client.error());
  wanted.progress_when_caught_up = true;
  const Watch watch = client->watch(wanted, [&](const WatchNotice& notice) { notices.push(notice); });
  auto read = take_until(notices, to, on_events);
  notices.close();  // unblocks the watch's thread before the watch is destroyed
  return read;
}

Result<Header> header_now(Session& session, const std::string& prefix) {
  const auto now = session.client().range({.keys = Keys::prefix(prefix), .limit = 1, .keys_only = true}, {}, session.call());
  if (!now) return fail(now.error());
  return now->header;
}

Result<RevisionTimeIndex> RevisionTimeIndex::read(const Session& session) {
  std::vector<RevisionTime> longest;
  bool is_suspect = false;
  Error last{Errc::unsupported, "cannot look up revisions by time: no member has recorded revision times yet"};
  for (const std::string& endpoint : session.endpoints()) {
    auto link = session.client_of(endpoint, true);
    if (!link) return fail(link.error());
    auto notes = all_revision_times(*link);
    if (!notes) last = {notes.error().code, endpoint + ": " + notes.error().context};
    if (!notes || notes->empty()) continue;
    const bool suspect = has_suspect_clock(*link, *notes);
    if (!longest.empty() && std::pair(suspect, notes->front().time) >= std::pair(is_suspect, longest.front().time)) continue;
    longest = std::move(*notes);
    is_suspect = suspect;
  }
  if (longest.empty()) return fail(last);
  if (is_suspect)
    std::fputs("conclavectl: warning: times may be wrong: the member's clock was set back, or differs from other clocks\n", stderr);
  return RevisionTimeIndex(std::move(longest));
}

/// A clock that was set back leaves samples whose times do not ascend, so this searches from the newest one.
Result<Revision> RevisionTimeIndex::revision_at(TimeOfDay time) const {
  const auto newest = std::find_if(notes_.rbegin(), notes_.rend(), [&](const RevisionTime& note) { return note.time <= time; });
  if (newest != notes_.rend()) return newest->revision;
  return fail(Errc::invalid_argument, "no revision is recorded for " + backup::text_of_time(time) +
                                          "; the earliest recorded time is " + backup::text_of_time(notes_.front().time));
}

TimeOfDay RevisionTimeIndex::time_of(Revision revision) const {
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
  const auto notes = RevisionTimeIndex::read(session);
  if (!notes) return fail(notes.error());
  const auto revision = notes->revision_at(*time);
  if (revision && revision->is_zero())
    return fail(Errc::invalid_argument, "the store had no revision yet at " + backup::text_of_time(*time));
  return revision;
}

}  // namespace conclave::ctl
