#include "supervise.hpp"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>

namespace conclave::ctl {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr milliseconds poll_interval{1000};  // a renewal moves the deadline without a wake-up
constexpr milliseconds kill_interval{50};    // catches processes forked during the previous kill
constexpr milliseconds stop_timeout{500};    // lets the command restore the terminal first

milliseconds until(Clock::time_point time) { return std::chrono::ceil<milliseconds>(time - Clock::now()); }

/// Whether our process group is the foreground job of our terminal.
bool is_in_foreground() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
  if (terminal < 0) return false;
  const bool ours = tcgetpgrp(terminal) == getpgrp();
  close(terminal);
  return ours;
}

class Supervisor {
 public:
  Supervisor(const Events& events, Child& child, const std::optional<HeldLock>& lock)
      : events_(events), child_(child), lock_(lock) {}

  Ended run() {
    while (true) {
      const auto code = child_.ended();
      if (code && (!lock_ || child_.is_alone())) return {*code, kill_at_.has_value(), asked_, child_.could_run()};
      if (code && !left_behind_at_) left_behind_at_ = Clock::now() + poll_interval;
      handle_signal(events_.next(std::min({enforce_deadline(), follow_stop(), warn_of_descendants()})));
    }
  }

 private:
  /// Returns the time until it must be called again, as do the next two functions.
  milliseconds enforce_deadline() {
    if (!lock_) return poll_interval;
    const milliseconds left = lock_->certain_for();
    if (!kill_at_ && left <= lock_->grace) {
      kill_at_ = Clock::now() + (left > milliseconds::zero() ? left : lock_->grace);
      child_.signal(SIGTERM);
    }
    if (!kill_at_) return std::min(poll_interval, left - lock_->grace + milliseconds(1));
    if (until(*kill_at_) > milliseconds::zero()) return until(*kill_at_);
    child_.signal(SIGKILL);
    return kill_interval;
  }

  milliseconds follow_stop() {
    if (child_.was_stopped() && (stop_at_ || is_in_foreground())) stop_both();
    if (!stop_at_) return poll_interval;
    if (until(*stop_at_) > milliseconds::zero()) return until(*stop_at_);
    if (stop_anyway_ || child_.is_partly_stopped()) stop_both();
    stop_at_.reset();  // the command handled Ctrl-Z itself
    return poll_interval;
  }
  void stop_both() {
    stop_at_.reset();
    child_.signal(SIGSTOP);
    raise(SIGSTOP);
  }

  milliseconds warn_of_descendants() {
    if (!left_behind_at_ || warned_) return poll_interval;
    if (until(*left_behind_at_) > milliseconds::zero()) return until(*left_behind_at_);
    std::fprintf(stderr, "conclavectl: the command has exited; '%s' stays held until its background processes exit\n",
                 lock_->name.c_str());
    warned_ = true;
    return poll_interval;
  }

  void handle_signal(Signal signal) {
    switch (signal.number) {
      case 0:
      case SIGCHLD: return;
      case SIGTSTP:
        if (!signal.from_system) child_.signal(SIGTSTP);
        stop_anyway_ = !signal.from_system;
        stop_at_ = Clock::now() + stop_timeout;
        return;
      case SIGCONT:
        // The deadline was not checked while this process was stopped.
        if (!lock_ || lock_->certain_for() > milliseconds::zero()) return child_.signal(SIGCONT);
        kill_at_ = Clock::now();
        return child_.signal(SIGKILL);
      default:
        if (asks_to_end(signal.number)) asked_ = signal.number;
        // Background processes of a shell ignore the terminal's interrupt keys.
        if (left_behind_at_ && asks_to_end(signal.number)) return child_.signal(SIGTERM);
        if (!signal.from_system) child_.signal(signal.number);  // the terminal signals the whole process group
    }
  }

  const Events& events_;
  Child& child_;
  const std::optional<HeldLock>& lock_;
  int asked_ = 0;
  std::optional<Clock::time_point> kill_at_;
  std::optional<Clock::time_point> stop_at_;  ///< the command got SIGTSTP and should have stopped by this time
  bool stop_anyway_ = false;
  std::optional<Clock::time_point> left_behind_at_;  ///< the command has exited, but a descendant still runs
  bool warned_ = false;
};

}  // namespace

Ended supervise(const Events& events, Child& child, const std::optional<HeldLock>& lock) {
  return Supervisor(events, child, lock).run();
}

}  // namespace conclave::ctl
