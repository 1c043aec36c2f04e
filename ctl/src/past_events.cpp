#include "past_events.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>

namespace conclave::ctl {
namespace {

/// Hands the notices of a watch from the client's thread to the one that prints them.
class PastNotices {
 public:
  /// The client's thread waits while much is not taken yet; the server keeps the rest.
  void push(const WatchNotice& notice) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiting_.size() < waiting_max || closed_; });
    if (!closed_) waiting_.push_back(notice);
    changed_.notify_all();
  }

  /// Nothing if none comes in that time.
  std::optional<WatchNotice> pop(std::chrono::milliseconds patience) {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, patience, [&] { return !waiting_.empty(); })) return std::nullopt;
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
  // A member says nothing while it reads history in which no key is wanted.
  constexpr std::chrono::minutes patience(5);
  while (const auto notice = notices.pop(patience)) {
    if (const auto* events = std::get_if<WatchEvents>(&*notice)) {
      if (events->revision > to || !on_events(*events) || events->revision == to) return PastRead{};
    } else if (const auto* progress = std::get_if<WatchProgress>(&*notice)) {
      if (progress->revision >= to) return PastRead{};
    } else if (const auto* ended = std::get_if<WatchEnded>(&*notice)) {
      if (ended->reason.code == Errc::compacted) return PastRead{ended->oldest};
      return fail(ended->reason);
    }
  }
  return fail(Errc::timeout, "no member has sent history for five minutes");
}

}  // namespace

Result<PastRead> read_past(Session& session, const std::string& prefix, Revision from, Revision to, const OnEvents& on_events) {
  return read_past(session, {.keys = Keys::prefix(prefix), .from = from, .want_previous = true}, to, on_events);
}

Result<PastRead> read_past(Session& session, WatchOptions wanted, Revision to, const OnEvents& on_events) {
  if (wanted.from > to) return PastRead{};
  PastNotices notices;
  // Its thread waits for `on_events`, which must therefore not wait for an answer from the same client.
  auto client = session.another_client();
  if (!client) return fail(client.error());
  wanted.progress_when_caught_up = true;
  const Watch watch = client->watch(wanted, [&](const WatchNotice& notice) { notices.push(notice); });
  auto read = take_until(notices, to, on_events);
  notices.close();  // before the watch goes, whose thread may wait
  return read;
}

Result<Header> header_now(Session& session, const std::string& prefix) {
  const auto now = session.client().range({.keys = Keys::prefix(prefix), .limit = 1, .keys_only = true}, {}, session.call());
  if (!now) return fail(now.error());
  return now->header;
}

}  // namespace conclave::ctl
