#include "conclave/archive/shipper.hpp"

#include <pthread.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "duty.hpp"

namespace conclave::shipper {
namespace {

constexpr Duration follower_poll = milliseconds(200);
constexpr Duration founding_poll = milliseconds(20);

}  // namespace

struct Shipper::Parts {
  Parts(ClusterId cluster, Member& member_in, LogSink& log, const Tuning& tuning)
      : member(member_in),
        copies(member_in, over, log),
        trouble(log, "backup fails, trying on", "backup goes on"),
        context{cluster, member_in, log, tuning, over, copies, trouble} {}

  /// One look at the member. Returns how long to wait before the next.
  [[nodiscard]] Duration pass();
  bool wait(Duration time);

  Member& member;
  std::atomic<bool> over = false;
  CopyThread copies;

  // Of the thread.
  Trouble trouble;
  const Duty::Context context;
  std::optional<Duty> duty;  ///< none while this member keeps no backup

  std::mutex mutex;
  std::condition_variable wake;
  std::thread thread;
};

Duration Shipper::Parts::pass() {
  const auto now = member.now();
  if (!now) return follower_poll;
  if (duty && !duty->applies_to(*now)) {
    duty->hand_over(*now);
    duty->mark_if_discontinued(*now);
    duty.reset();
    member.report(std::nullopt);
    return Duration{};
  }
  // A new cluster waits for its timeline, so that every file names it.
  if (!duty && now->leads && !now->founding && !now->plan.to.empty()) duty.emplace(context, *now);
  if (duty) {
    const Duration wait = duty->pass(*now);
    if (now->stopping && duty->is_drained()) member.drained();
    return wait;
  }
  if (now->stopping) member.drained();
  if (!now->plan.to.empty()) return now->leads ? founding_poll : follower_poll;
  member.await_plan();
  return Duration{};
}

bool Shipper::Parts::wait(Duration time) {
  std::unique_lock lock(mutex);
  wake.wait_for(lock, time, [this] { return over.load(); });
  return !over;
}

Shipper::Shipper(ClusterId cluster, Member& member, LogSink& log, const Tuning& tuning)
    : parts_(std::make_unique<Parts>(cluster, member, log, tuning)) {
  parts_->thread = std::thread([parts = parts_.get()] {
    ::pthread_setname_np(::pthread_self(), "backup");
    while (parts->wait(parts->pass())) {
    }
    parts->duty.reset();
  });
}

Shipper::~Shipper() {
  {
    const std::scoped_lock lock(parts_->mutex);
    parts_->over = true;
  }
  parts_->wake.notify_one();
  parts_->thread.join();
}

}  // namespace conclave::shipper
