#include "interrupt.hpp"

#include <unistd.h>

#include <csignal>

#include "conclave/posix/signals.hpp"

namespace conclave::locksmith::ctl {
namespace {

constexpr int ended_signal = SIGUSR1;
constexpr posix::Signals watched_signals{SIGINT, SIGTERM, ended_signal};

}  // namespace

void hold_signals() {
  std::signal(SIGPIPE, SIG_IGN);
  posix::block_signals(watched_signals);
}

void release_signals() { posix::unblock_signals({SIGINT, SIGTERM}); }

/// A signal is kept pending until it is waited for, so none is missed whenever it comes.
void await_end(const std::function<void()>& stop) {
  while (true) {
    const auto number = posix::wait_for_signal(watched_signals);
    if (number == ended_signal) return;
    if (!number) continue;
    stop();
    posix::unblock_signals({*number});  // the second one ends the program as usual
  }
}

void end() { kill(getpid(), ended_signal); }

}  // namespace conclave::locksmith::ctl
