#include "backup_feed.hpp"

#include <thread>
#include <utility>

#include "conclave/backup/origin.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/engine/ancestry.hpp"

namespace conclave::app {
namespace {

constexpr std::size_t copied_piece_bytes = std::size_t{1} << 20;
constexpr int tries_max = 20;
constexpr auto retry_pause = milliseconds(50);
/// How long a member that is asked to stop waits for its last writes to reach the backup.
constexpr Duration drain_timeout = seconds(5);
/// The uploader reports at least every two seconds, unless it waits for the backup location.
constexpr Duration report_timeout = seconds(5);

/// Stands in for a peer's id in requests to the stores.
const MemberId backup_reader(NameHash().add("backup").value());

}  // namespace

BackupFeed::BackupFeed(const engine::Engine& engine, engine::LogStore& log, engine::SnapshotStore& snapshots, uploader::Plan own,
                       LogSink& sink, std::function<void(engine::Event)> wake)
    : engine_(engine),
      log_(log),
      snapshots_(snapshots),
      own_(std::move(own)),
      wake_(std::move(wake)),
      sink_(sink),
      settings_(engine.core().membership().settings),
      founding_(engine.timeline().founding),
      plan_(plan_with(settings_, own_)) {}

bool BackupFeed::take(engine::Event& event) {
  auto* entries = std::get_if<engine::LogEntries>(&event);
  auto* chunk = std::get_if<engine::SnapshotChunkRead>(&event);
  const bool ours = (entries != nullptr && entries->peer == backup_reader) || (chunk != nullptr && chunk->peer == backup_reader);
  if (!ours) return false;
  {
    const std::scoped_lock lock(mutex_);
    if (entries != nullptr) entries_ = std::move(entries->entries);
    if (chunk != nullptr) chunk_ = std::move(chunk->chunk);
  }
  changed_.notify_all();
  return true;
}

void BackupFeed::check_settings() {
  const raft::ClusterSettings& settings = engine_.core().membership().settings;
  if (founding_) first_use_term_ = engine_.core().term();
  founding_ = founding_ && engine_.timeline().founding;
  if (settings == settings_) return;
  settings_ = settings;
  {
    const std::scoped_lock lock(mutex_);
    const uploader::Plan before = std::exchange(plan_, plan_with(settings, own_));
    if (before.to != plan_.to || before.endpoint != plan_.endpoint) first_use_term_ = engine_.core().term();
  }
  changed_.notify_all();
}

void BackupFeed::check_shutdown(Instant now) {
  const auto finished = engine_.finished();
  draining_ = false;
  if (!finished || finished->code != Errc::shutting_down) return;
  if (!drain_until_) drain_until_ = now + drain_timeout;
  const std::scoped_lock lock(mutex_);
  const bool keeps_backup = reported_.behind.has_value() || engine_.core().is_leader();
  if (drained_ || plan_.to.empty() || !keeps_backup) return;
  draining_ = now < *drain_until_;
  if (!draining_) sink_.warning("stopping before the backup has the last writes", {{"to", plan_.to}});
}

/// Needs the lock. An uploader whose request hangs cannot say so itself.
void BackupFeed::check_for_hang() {
  if (!reported_.status || reported_.status->failing || std::chrono::steady_clock::now() - reported_at_ < report_timeout) return;
  BackupStatus status = *reported_.status;
  status.failing = true;
  status.error = "no response from " + status.place + " for more than " + duration_text(report_timeout);
  status.error_millis = backup::time_now().time_since_epoch().count();
  reported_.status = std::make_shared<const BackupStatus>(std::move(status));
  wake_(status_event());
}

void BackupFeed::drained() {
  const std::scoped_lock lock(mutex_);
  drained_ = true;
  wake_(status_event());
}

void BackupFeed::run_requests(Instant now) {
  check_settings();
  check_shutdown(now);
  std::vector<std::function<void()>> requests;
  {
    const std::scoped_lock lock(mutex_);
    requests.swap(requests_);
    check_for_hang();
  }
  for (const auto& request : requests) request();
}

void BackupFeed::close() {
  {
    const std::scoped_lock lock(mutex_);
    closed_ = true;
  }
  changed_.notify_all();
}

engine::BackupNews BackupFeed::status_event() const {
  engine::BackupNews event = reported_;
  if (event.behind) *event.behind += std::chrono::steady_clock::now() - reported_at_;
  return event;
}

Result<void> BackupFeed::run_on_loop(std::function<void()> request, const std::function<bool()>& is_done) {
  std::unique_lock lock(mutex_);
  if (closed_) return fail(Errc::shutting_down);
  requests_.push_back(std::move(request));
  wake_(status_event());  // under the lock, so that the reports of the two threads keep their order
  changed_.wait(lock, [&] { return closed_ || is_done(); });
  return closed_ ? Result<void>(fail(Errc::shutting_down)) : Result<void>();
}

/// Without the plan, which needs the lock.
uploader::Member::Now BackupFeed::current_state() const {
  const engine::StatusReply status = engine_.status();
  const mvcc::MetaRow& state = engine_.machine().meta();
  Now now;
  now.leads = engine_.core().is_leader();
  now.term = status.term;
  now.applied = {state.applied_term, state.applied};
  now.durable = status.durable;
  now.time = cluster_time_from_millis(status.cluster_time_millis);
  now.revision = state.revision;
  now.timeline = engine_.timeline().id;
  now.founding = engine_.timeline().founding;
  now.adopted = engine_.timeline().adopted;
  now.origin = engine::history_of(status.cluster, engine_.timeline()).origin;
  now.backup_place = engine_.core().membership().timeline.backup_place;
  for (const raft::Member& member : engine_.core().membership().members) now.incarnations.push_back(member.incarnation);
  now.first_use = status.term == first_use_term_;
  now.stopping = drain_until_.has_value();
  return now;
}

Result<uploader::Member::Now> BackupFeed::now() {
  now_.reset();
  const auto request = [this] {
    Now now = current_state();
    {
      const std::scoped_lock lock(mutex_);
      now.plan = plan_;
      now_ = std::move(now);
    }
    changed_.notify_all();
  };
  if (auto done = run_on_loop(request, [this] { return now_.has_value(); }); !done) return fail(done.error());
  return *now_;
}

void BackupFeed::await_plan() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return closed_ || !plan_.to.empty(); });
}

Result<std::vector<raft::EntryPtr>> BackupFeed::log(Index from, std::size_t bytes) {
  entries_.reset();
  const auto done =
      run_on_loop([this, from, bytes] { log_.read(backup_reader, from, bytes); }, [this] { return entries_.has_value(); });
  if (!done) return fail(done.error());
  return std::move(*entries_);
}

Result<void> BackupFeed::read_piece(std::uint64_t offset) {
  chunk_.reset();
  const auto request = [this, offset] {
    snapshots_.read({backup_reader, copying_, copying_ ? Index() : engine_.machine().applied(), offset, copied_piece_bytes},
                    engine::SnapshotContent::current);
  };
  return run_on_loop(request, [this] { return chunk_.has_value(); });
}

Result<std::optional<uploader::Member::Piece>> BackupFeed::read_snapshot(std::uint64_t offset) {
  if (offset == 0) copying_.reset();
  // The store makes no image of a state that is not on its disk yet.
  for (int tries = 0; tries == 0 || (!*chunk_ && offset == 0 && tries < tries_max); ++tries) {
    if (tries != 0) std::this_thread::sleep_for(retry_pause);
    if (auto read = read_piece(offset); !read) return fail(read.error());
  }
  if (!*chunk_) return std::optional<Piece>();
  copying_ = (*chunk_)->meta;
  return std::optional<Piece>(Piece{copying_->last, copying_->total_bytes, (*chunk_)->bytes, copying_->membership.settings,
                                    backup::members_of(copying_->membership), backup::awaited_in(copying_->membership)});
}

void BackupFeed::end_snapshot() {
  copying_.reset();
  static_cast<void>(run_on_loop([this] { snapshots_.release(backup_reader); }, [] { return true; }));
}

void BackupFeed::report(std::optional<Report> report) {
  engine::BackupNews event;
  if (report) event = {report->behind, report->uploaded, std::make_shared<const BackupStatus>(std::move(report->status))};
  const std::scoped_lock lock(mutex_);
  reported_ = event;
  reported_at_ = std::chrono::steady_clock::now();
  wake_(std::move(event));
}

}  // namespace conclave::app
