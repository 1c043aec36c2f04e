#include "conclave/location/share_call.hpp"

#include <future>
#include <map>
#include <mutex>
#include <thread>

#include "conclave/base/duration_text.hpp"

namespace conclave::location {
namespace {

using ShareClock = std::chrono::steady_clock;

/// The share may have been mounted anew, while the old call never returns.
constexpr Duration stuck_call_retry = std::chrono::minutes(1);

struct PendingCall {
  std::shared_future<void> done;
  std::shared_ptr<ShareProgress> progress;
  ShareClock::time_point progressed;
};

/// The last call that was left behind, by its path.
class StuckCalls {
 public:
  std::optional<PendingCall> find(const std::string& path) {
    const std::scoped_lock lock(mutex_);
    std::erase_if(calls_, [](const auto& call) { return ShareClock::now() - call.second.progressed >= stuck_call_retry; });
    const auto found = calls_.find(path);
    return found == calls_.end() ? std::nullopt : std::optional(found->second);
  }
  void add(const std::string& path, PendingCall call) {
    const std::scoped_lock lock(mutex_);
    calls_[path] = std::move(call);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, PendingCall> calls_;
};

/// Also succeeds at `until`.
Result<void> await_call(const ShareCall& call, PendingCall& pending, ShareClock::time_point until) {
  while (pending.done.wait_for(milliseconds(100)) != std::future_status::ready && ShareClock::now() < until) {
    if (pending.progress->exchange(false)) pending.progressed = ShareClock::now();
    if (call.over != nullptr && *call.over) return fail(Errc::shutting_down);
    if (call.over == nullptr && ShareClock::now() - pending.progressed >= call.stall_max)
      return fail(Errc::io_error, "no response from " + call.path + " for more than " + duration_text(call.stall_max));
  }
  return {};
}

}  // namespace

Result<void> run_on_share(const ShareCall& call, std::function<void(ShareProgress&)> work) {
  static StuckCalls stuck;
  if (auto earlier = stuck.find(call.path)) {
    if (auto ended = await_call(call, *earlier, earlier->progressed + stuck_call_retry); !ended) return ended;
  }
  const auto progress = std::make_shared<ShareProgress>(false);
  std::packaged_task<void()> task([progress, work = std::move(work)] { work(*progress); });
  PendingCall pending{task.get_future().share(), progress, ShareClock::now()};
  std::thread thread(std::move(task));
  if (auto ended = await_call(call, pending, ShareClock::time_point::max()); !ended) {
    thread.detach();
    stuck.add(call.path, std::move(pending));
    return ended;
  }
  thread.join();
  pending.done.get();  // throws what the work has thrown
  return {};
}

}  // namespace conclave::location
