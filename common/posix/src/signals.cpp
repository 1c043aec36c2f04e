#include "conclave/posix/signals.hpp"

namespace conclave::posix {
namespace {

::sigset_t set_of(Signals signals) {
  ::sigset_t set;
  ::sigemptyset(&set);
  for (const int signal : signals) ::sigaddset(&set, signal);
  return set;
}

/// pthread_sigmask() fails only for an invalid `how`.
void change_mask(int how, const ::sigset_t& set) { ::pthread_sigmask(how, &set, nullptr); }

}  // namespace

void block_signals(Signals signals) { change_mask(SIG_BLOCK, set_of(signals)); }
void unblock_signals(Signals signals) { change_mask(SIG_UNBLOCK, set_of(signals)); }
void unblock_all_signals() { change_mask(SIG_SETMASK, set_of({})); }

std::optional<int> wait_for_signal(Signals signals, std::optional<std::chrono::microseconds> timeout) {
  const ::sigset_t set = set_of(signals);
  const auto micros = timeout.value_or(std::chrono::microseconds(0)).count();
  const ::timespec span{micros / 1'000'000, micros % 1'000'000 * 1'000};
  const int signal = timeout ? ::sigtimedwait(&set, nullptr, &span) : ::sigwaitinfo(&set, nullptr);
  return signal < 0 ? std::nullopt : std::optional(signal);
}

SignalsBlocked::SignalsBlocked(Signals except) {
  ::sigset_t set;
  ::sigfillset(&set);
  for (const int signal : except) ::sigdelset(&set, signal);
  ::pthread_sigmask(SIG_SETMASK, &set, &before_);
}

SignalsBlocked::~SignalsBlocked() { change_mask(SIG_SETMASK, before_); }

}  // namespace conclave::posix
