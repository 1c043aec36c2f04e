#include "conclave/location/uploader.hpp"

#include <pthread.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "leader_task.hpp"

namespace conclave::uploader {
namespace {

constexpr Duration follower_poll = milliseconds(200);
constexpr Duration founding_poll = milliseconds(20);

}  // namespace

struct Uploader::Parts {
  Parts(ClusterId cluster, Member& member_in, LogSink& log, const Tuning& tuning)
      : member(member_in),
        snapshots(member_in, over, log),
        failures(log, "backup fails, trying on", "backup goes on"),
        context{cluster, member_in, log, tuning, over, snapshots, failures} {}

  /// Polls the member once. Returns how long to wait before the next.
  [[nodiscard]] Duration pass();
  bool wait(Duration time);

  Member& member;
  std::atomic<bool> over = false;
  SnapshotThread snapshots;

  // Of the thread.
  FailureLog failures;
  const LeaderTask::Context context;
  std::optional<LeaderTask> task;  ///< none while this member keeps no backup

  std::mutex mutex;
  std::condition_variable wake;
  std::thread thread;
};

Duration Uploader::Parts::pass() {
  const auto now = member.now();
  if (!now) return follower_poll;
  if (task && !task->applies_to(*now)) {
    task->hand_over(*now);
    task->mark_if_discontinued(*now);
    task.reset();
    member.report(std::nullopt);
    return Duration{};
  }
  // A new cluster waits for its timeline, so that every file names it.
  if (!task && now->leads && !now->founding && !now->plan.to.empty()) task.emplace(context, *now);
  if (task) {
    const Duration wait = task->pass(*now);
    if (now->stopping && task->is_drained()) member.drained();
    return wait;
  }
  if (now->stopping) member.drained();
  if (!now->plan.to.empty()) return now->leads ? founding_poll : follower_poll;
  member.await_plan();
  return Duration{};
}

bool Uploader::Parts::wait(Duration time) {
  std::unique_lock lock(mutex);
  wake.wait_for(lock, time, [this] { return over.load(); });
  return !over;
}

Uploader::Uploader(ClusterId cluster, Member& member, LogSink& log, const Tuning& tuning)
    : parts_(std::make_unique<Parts>(cluster, member, log, tuning)) {
  parts_->thread = std::thread([parts = parts_.get()] {
    ::pthread_setname_np(::pthread_self(), "backup");
    while (parts->wait(parts->pass())) {
    }
    parts->task.reset();
  });
}

Uploader::~Uploader() {
  {
    const std::scoped_lock lock(parts_->mutex);
    parts_->over = true;
  }
  parts_->wake.notify_one();
  parts_->thread.join();
}

}  // namespace conclave::uploader
