#include "events.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

#include "conclave/posix/signals.hpp"

namespace conclave::ctl {
namespace {

/// The last signal from the terminal that asked to end. Of the main thread.
int asked_by_terminal = 0;

/// As nohup has it, or a shell for what it starts in the background.
bool was_ignored(int signal) {
  struct sigaction action {};
  return sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

/// Does to this process what the signal does to one that does not know it.
void suffer(int signal) {
  raise(signal);
  posix::unblock_signals({signal});
  posix::block_signals({signal});
}

}  // namespace

Events::Events() {
  std::signal(SIGCHLD, SIG_DFL);  // where it is ignored nobody hears how a command ended
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGTSTP, SIGCONT, SIGCHLD})
    if (!was_ignored(signal)) sigaddset(&set, signal);
  signals_ = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
  woken_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (signals_ < 0 || woken_ < 0 || pthread_sigmask(SIG_BLOCK, &set, nullptr) != 0) {
    std::perror("conclavectl: cannot wait for signals");
    std::exit(1);
  }
}

Events::~Events() {
  close(signals_);
  close(woken_);
}

void Events::wake() const {
  const std::uint64_t one = 1;
  // It fails only when it was raised so often that it is raised anyhow.
  [[maybe_unused]] const auto written = write(woken_, &one, sizeof one);
}

Signal Events::next(std::chrono::milliseconds at_most) const {
  pollfd fds[2] = {{signals_, POLLIN, 0}, {woken_, POLLIN, 0}};
  const auto span = std::clamp<std::chrono::milliseconds>(at_most, std::chrono::milliseconds::zero(), for_long);
  (void)poll(fds, 2, static_cast<int>(span.count()));
  std::uint64_t count = 0;
  [[maybe_unused]] const auto taken = read(woken_, &count, sizeof count);
  signalfd_siginfo info{};
  if (read(signals_, &info, sizeof info) != sizeof info) return {};
  const Signal signal{static_cast<int>(info.ssi_signo), info.ssi_code == SI_KERNEL};
  if (signal.from_system && asks_to_end(signal.number)) asked_by_terminal = signal.number;
  return signal;
}

int Events::wait(std::chrono::milliseconds at_most) const {
  const Signal signal = next(at_most);
  if (signal.number == SIGTSTP) suffer(SIGTSTP);
  return signal.number == SIGTSTP || signal.number == SIGCONT ? 0 : signal.number;
}

void suspend() { suffer(SIGTSTP); }

void end_as_asked(int signal) {
  if (signal == asked_by_terminal && signal != 0) suffer(signal);
}

bool asks_to_end(int signal) { return signal == SIGINT || signal == SIGTERM || signal == SIGHUP || signal == SIGQUIT; }

}  // namespace conclave::ctl
