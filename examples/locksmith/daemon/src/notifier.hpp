#pragma once

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "conclave/base/time.hpp"

namespace conclave::locksmith::daemon {

/// Runs the notify command for one event after the other, on a thread of its own. A command that fails or hangs is logged and never
/// stops a reboot. Thread-safe.
class Notifier {
 public:
  using Variables = std::map<std::string, std::string>;
  /// With an empty command it does nothing.
  Notifier(std::string command, milliseconds timeout);

  void send(Variables variables);
  /// Waits until the events so far have been sent, but no longer than `timeout`.
  void flush(milliseconds timeout, const std::stop_token& stop);

 private:
  void run(const std::stop_token& stop);

  std::string command_;
  milliseconds timeout_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Variables> pending_;  ///< the first is being sent
  std::jthread thread_;
};

}  // namespace conclave::locksmith::daemon
