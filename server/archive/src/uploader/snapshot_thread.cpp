#include "copy_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "copy_shipment.hpp"

namespace conclave::shipper {
namespace {

constexpr auto copy_retry = seconds(1);
constexpr int copy_retry_doublings_max = 4;
constexpr std::int64_t sleep_millis_max = 60'000;  // somebody may set the clock

std::int64_t millis_of(Duration time) { return std::chrono::duration_cast<milliseconds>(time).count(); }

}  // namespace

std::int64_t CopyThread::Task::copy_due() const { return has_copy ? copied + millis_of(plan.copy_every) : 0; }

CopyThread::CopyThread(Member& member, const std::atomic<bool>& over, LogSink& log)
    : member_(member),
      over_(over),
      log_(log),
      trouble_(log, "a copy for the backup fails, trying on", "a copy for the backup goes on"),
      thread_([this] {
        ::pthread_setname_np(::pthread_self(), "backup copies");
        run();
      }) {}

CopyThread::~CopyThread() {
  end();
  thread_.join();
}

void CopyThread::begin(const Order& order) {
  {
    const std::scoped_lock lock(mutex_);
    task_ = Task{order, ++number_};
  }
  changed_.notify_one();
}

void CopyThread::end() {
  {
    const std::scoped_lock lock(mutex_);
    task_.reset();
  }
  changed_.notify_one();
}

void CopyThread::hurry() {
  {
    const std::scoped_lock lock(mutex_);
    if (task_) task_->copied = 0;
  }
  changed_.notify_one();
}

std::optional<Error> CopyThread::error() const {
  const std::scoped_lock lock(mutex_);
  return task_ ? task_->error : std::nullopt;
}

bool CopyThread::is_missing() const {
  const std::scoped_lock lock(mutex_);
  return task_ && !task_->has_copy;
}

bool CopyThread::is_current(const Task& task) const {
  const std::scoped_lock lock(mutex_);
  return !over_ && task_ && task_->number == task.number;
}

/// What is due; nothing: it is over.
std::optional<CopyThread::Task> CopyThread::next() {
  std::unique_lock lock(mutex_);
  while (!over_) {
    if (!task_) {
      changed_.wait(lock);
      continue;
    }
    const std::int64_t left = task_->copy_due() - wall_clock();
    if (left <= 0) return task_;
    changed_.wait_for(lock, milliseconds(std::min(left, sleep_millis_max)));
  }
  return std::nullopt;
}

void CopyThread::pause(Duration time) {
  std::unique_lock lock(mutex_);
  const std::uint64_t number = number_;
  changed_.wait_for(lock, copy_retry, [this] { return over_ || !task_; });
  changed_.wait_for(lock, time - copy_retry, [&] { return over_ || !task_ || number_ != number; });
}

void CopyThread::note_failure(const Task& task, const Error& why) {
  trouble_.note(task.plan.to, why);
  const std::scoped_lock lock(mutex_);
  if (task_ && task_->number == task.number) task_->error = why;
}

void CopyThread::note_progress(const Task& task) {
  trouble_.over(task.plan.to);
  const std::scoped_lock lock(mutex_);
  if (task_ && task_->number == task.number) task_->error.reset();
}

Result<void> CopyThread::copy(const Task& task, const Target& target) {
  CopyShipment copying(task.history, member_, target, !task.has_copy);
  for (bool stalled = false;;) {
    const auto more = copying.step();
    if (!is_current(task)) return {};
    if (!more && (copying.lost() || more.error().code == Errc::shutting_down)) return fail(more.error());
    if (more && !*more) break;
    if (more && std::exchange(stalled, false)) note_progress(task);
    if (more) continue;
    stalled = true;
    note_failure(task, more.error());
    pause(copy_retry);
  }
  note_progress(task);
  log_.info("backup has a new copy of the state", {{"to", task.plan.to}});
  const std::scoped_lock lock(mutex_);
  if (!task_ || task_->number != task.number) return {};
  task_->has_copy = true;
  task_->copied = wall_clock();
  return {};
}

Result<void> CopyThread::work(const Task& task) {
  const auto target = open_target(task.plan, &over_);
  if (!target) return fail(target.error());
  if (target->key_name() != task.key)
    return fail(Errc::permission_denied, task.plan.key_file + " has the key " + target->key_name() +
                                             ", but the backup is encrypted with the key " + task.key +
                                             "; a new key needs a new backup location");
  const auto copied = copy(task, *target);
  member_.end_copy();
  return copied;
}

void CopyThread::run() {
  while (const auto task = next()) {
    const auto done = work(*task);
    if (done) {
      failures_ = 0;
      continue;
    }
    note_failure(*task, done.error());
    pause(copy_retry * (1 << std::min(failures_++, copy_retry_doublings_max)));
  }
}

}  // namespace conclave::shipper
