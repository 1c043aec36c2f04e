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

constexpr milliseconds look_again{1000};   // the deadline moves with each renewal, which wakes nobody
constexpr milliseconds kill_again{50};     // what was started while others were killed
constexpr milliseconds time_to_stop{500};  // for a program that puts the terminal in order first

milliseconds until(Clock::time_point time) { return std::chrono::ceil<milliseconds>(time - Clock::now()); }

/// Whether a shell with jobs looks at us: our group is in the foreground of our terminal.
bool is_in_foreground() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
  if (terminal < 0) return false;
  const bool ours = tcgetpgrp(terminal) == getpgrp();
  close(terminal);
  return ours;
}

class Supervisor {
 public:
  Supervisor(const Events& events, Child& child, const std::optional<Leash>& leash)
      : events_(events), child_(child), leash_(leash) {}

  Ended run() {
    while (true) {
      const auto code = child_.ended();
      if (code && (!leash_ || child_.is_alone())) return {*code, kill_at_.has_value(), asked_, child_.could_run()};
      if (code && !left_behind_at_) left_behind_at_ = Clock::now() + look_again;
      take(events_.next(std::min({keep_deadline(), keep_stop(), tell_of_rest()})));
    }
  }

 private:
  /// Gives how long nothing is to be done; so do the next two.
  milliseconds keep_deadline() {
    if (!leash_) return look_again;
    const milliseconds left = leash_->certain_for();
    if (!kill_at_ && left <= leash_->grace) {
      kill_at_ = Clock::now() + (left > milliseconds::zero() ? left : leash_->grace);
      child_.signal(SIGTERM);
    }
    if (!kill_at_) return std::min(look_again, left - leash_->grace + milliseconds(1));
    if (until(*kill_at_) > milliseconds::zero()) return until(*kill_at_);
    child_.signal(SIGKILL);
    return kill_again;
  }

  milliseconds keep_stop() {
    if (child_.was_stopped() && (stop_at_ || is_in_foreground())) stop_both();
    if (!stop_at_) return look_again;
    if (until(*stop_at_) > milliseconds::zero()) return until(*stop_at_);
    if (stop_anyway_ || child_.is_partly_stopped()) stop_both();
    stop_at_.reset();  // else the command knows what to do with that key
    return look_again;
  }
  void stop_both() {
    stop_at_.reset();
    child_.signal(SIGSTOP);
    raise(SIGSTOP);
  }

  milliseconds tell_of_rest() {
    if (!left_behind_at_ || told_) return look_again;
    if (until(*left_behind_at_) > milliseconds::zero()) return until(*left_behind_at_);
    std::fprintf(stderr, "conclavectl: the command has ended; '%s' is held until what it left running has ended, too\n",
                 leash_->name.c_str());
    told_ = true;
    return look_again;
  }

  void take(Signal signal) {
    switch (signal.number) {
      case 0:
      case SIGCHLD: return;
      case SIGTSTP:
        if (!signal.from_system) child_.signal(SIGTSTP);
        stop_anyway_ = !signal.from_system;
        stop_at_ = Clock::now() + time_to_stop;
        return;
      case SIGCONT:
        // Nobody looked at the clock meanwhile.
        if (!leash_ || leash_->certain_for() > milliseconds::zero()) return child_.signal(SIGCONT);
        kill_at_ = Clock::now();
        return child_.signal(SIGKILL);
      default:
        if (asks_to_end(signal.number)) asked_ = signal.number;
        // What a shell left in the background does not hear the keys of the terminal.
        if (left_behind_at_ && asks_to_end(signal.number)) return child_.signal(SIGTERM);
        if (!signal.from_system) child_.signal(signal.number);  // else it has it already
    }
  }

  const Events& events_;
  Child& child_;
  const std::optional<Leash>& leash_;
  int asked_ = 0;
  std::optional<Clock::time_point> kill_at_;
  std::optional<Clock::time_point> stop_at_;  ///< the command was told to stop: it should have by then
  bool stop_anyway_ = false;
  std::optional<Clock::time_point> left_behind_at_;  ///< the command has ended, something it started has not
  bool told_ = false;
};

}  // namespace

Ended supervise(const Events& events, Child& child, const std::optional<Leash>& leash) {
  return Supervisor(events, child, leash).run();
}

}  // namespace conclave::ctl
