#include "snapshot_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "snapshot_upload.hpp"

namespace conclave::uploader {
namespace {

constexpr auto snapshot_retry = seconds(1);
constexpr int snapshot_retry_doublings_max = 4;
constexpr std::int64_t sleep_millis_max = 60'000;  // somebody may set the clock

std::int64_t millis_of(Duration time) { return std::chrono::duration_cast<milliseconds>(time).count(); }

}  // namespace

std::int64_t SnapshotThread::Task::snapshot_due() const { return has_snapshot ? snapshot_millis + millis_of(plan.copy_every) : 0; }

SnapshotThread::SnapshotThread(Member& member, const std::atomic<bool>& over, LogSink& log)
    : member_(member),
      over_(over),
      log_(log),
      failure_log_(log, "a copy for the backup fails, trying on", "a copy for the backup goes on"),
      thread_([this] {
        ::pthread_setname_np(::pthread_self(), "backup copies");
        run();
      }) {}

SnapshotThread::~SnapshotThread() {
  end();
  thread_.join();
}

void SnapshotThread::begin(const Order& order) {
  {
    const std::scoped_lock lock(mutex_);
    task_ = Task{order, ++number_};
    // The age of a snapshot from the future is unknown, so the next one is due.
    if (order.snapshot_millis > wall_clock() + sleep_millis_max) task_->snapshot_millis = 0;
  }
  changed_.notify_one();
}

void SnapshotThread::end() {
  {
    const std::scoped_lock lock(mutex_);
    task_.reset();
  }
  changed_.notify_one();
}

void SnapshotThread::hurry() {
  {
    const std::scoped_lock lock(mutex_);
    if (task_) task_->snapshot_millis = 0;
  }
  changed_.notify_one();
}

std::optional<Error> SnapshotThread::error() const {
  const std::scoped_lock lock(mutex_);
  return task_ ? task_->error : std::nullopt;
}

bool SnapshotThread::is_missing() const {
  const std::scoped_lock lock(mutex_);
  return task_ && !task_->has_snapshot;
}

bool SnapshotThread::is_current(const Task& task) const {
  const std::scoped_lock lock(mutex_);
  return !over_ && task_ && task_->number == task.number;
}

/// Waits until a snapshot is due. Returns nothing on shutdown.
std::optional<SnapshotThread::Task> SnapshotThread::next() {
  std::unique_lock lock(mutex_);
  while (!over_) {
    if (!task_) {
      changed_.wait(lock);
      continue;
    }
    task_->snapshot_millis = std::min(task_->snapshot_millis, wall_clock());  // the clock may have been set back
    const std::int64_t left = task_->snapshot_due() - wall_clock();
    if (left <= 0) return task_;
    changed_.wait_for(lock, milliseconds(std::min(left, sleep_millis_max)));
  }
  return std::nullopt;
}

void SnapshotThread::pause(Duration time) {
  std::unique_lock lock(mutex_);
  const std::uint64_t number = number_;
  changed_.wait_for(lock, snapshot_retry, [this] { return over_ || !task_; });
  changed_.wait_for(lock, time - snapshot_retry, [&] { return over_ || !task_ || number_ != number; });
}

void SnapshotThread::note_failure(const Task& task, const Error& why) {
  failure_log_.note(task.plan.to, why);
  const std::scoped_lock lock(mutex_);
  if (task_ && task_->number == task.number) task_->error = why;
}

void SnapshotThread::note_progress(const Task& task) {
  failure_log_.recovered(task.plan.to);
  const std::scoped_lock lock(mutex_);
  if (task_ && task_->number == task.number) task_->error.reset();
}

Result<void> SnapshotThread::upload_snapshot(const Task& task, const Target& target) {
  SnapshotUpload upload(task.history, member_, target, !task.has_snapshot);
  for (bool stalled = false;;) {
    const auto more = upload.step();
    if (!is_current(task)) return {};
    if (!more && (upload.lost() || more.error().code == Errc::shutting_down)) return fail(more.error());
    if (more && !*more) break;
    if (more && std::exchange(stalled, false)) note_progress(task);
    if (more) continue;
    stalled = true;
    note_failure(task, more.error());
    pause(snapshot_retry);
  }
  note_progress(task);
  log_.info("backup has a new copy of the state", {{"to", task.plan.to}});
  const std::scoped_lock lock(mutex_);
  if (!task_ || task_->number != task.number) return {};
  task_->has_snapshot = true;
  task_->snapshot_millis = wall_clock();
  return {};
}

Result<void> SnapshotThread::work(const Task& task) {
  const auto target = open_target(task.plan, &over_);
  if (!target) return fail(target.error());
  if (target->key_name() != task.key)
    return fail(Errc::permission_denied, task.plan.key_file + " has the key " + target->key_name() +
                                             ", but the backup is encrypted with the key " + task.key +
                                             "; a new key needs a new backup location");
  const auto done = upload_snapshot(task, *target);
  member_.end_snapshot();
  return done;
}

void SnapshotThread::run() {
  while (const auto task = next()) {
    const auto done = work(*task);
    if (done) {
      failures_ = 0;
      continue;
    }
    note_failure(*task, done.error());
    pause(snapshot_retry * (1 << std::min(failures_++, snapshot_retry_doublings_max)));
  }
}

}  // namespace conclave::uploader
