#pragma once

#include <chrono>
#include <csignal>
#include <initializer_list>
#include <optional>

/// The signal mask of the calling thread, which new threads and child processes inherit. Nothing here allocates or locks, so a
/// child may call these functions between fork() and exec().
namespace conclave::posix {

using Signals = std::initializer_list<int>;

void block_signals(Signals signals);
void unblock_signals(Signals signals);
void unblock_all_signals();
/// Takes one of `signals`, which must be blocked. Returns nothing after `timeout`, or if the wait was interrupted.
[[nodiscard]] std::optional<int> wait_for_signal(Signals signals, std::optional<std::chrono::microseconds> timeout = {});

/// Blocks all signals but `except` while it lives, and then restores the previous mask.
class SignalsBlocked {
 public:
  explicit SignalsBlocked(Signals except = {});
  ~SignalsBlocked();
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  ::sigset_t before_{};
};

}  // namespace conclave::posix
