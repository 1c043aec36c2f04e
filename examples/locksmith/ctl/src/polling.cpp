#include "polling.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>

namespace conclave::locksmith::ctl {

milliseconds poll_interval(const GroupView& view) {
  constexpr milliseconds least{200};
  constexpr milliseconds per_machine{10};
  return std::max(least, per_machine * std::ssize(view.machines));
}

void sleep_for(std::chrono::steady_clock::duration span, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, span, [] { return false; });
}

Result<GroupView> await_view(Session& session, std::optional<milliseconds> limit,
                             const std::function<bool(const GroupView&)>& is_final) {
  const auto began = std::chrono::steady_clock::now();
  while (true) {
    auto view = session.group().status(session.wait());
    if (!view || is_final(*view)) return view;
    const auto waited = std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - began);
    if (limit && waited >= *limit) return view;
    sleep_for(limit ? std::min(poll_interval(*view), *limit - waited) : poll_interval(*view), {});
  }
}

WallMillis wall_now() {
  return std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

}  // namespace conclave::locksmith::ctl
