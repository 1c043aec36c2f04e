#include "notifier.hpp"

#include <utility>

#include "commands.hpp"
#include "conclave/program/connection.hpp"

namespace conclave::locksmith::daemon {
namespace {
constexpr std::size_t pending_events_max = 100;
}

Notifier::Notifier(std::string command, milliseconds timeout) : command_(std::move(command)), timeout_(timeout) {
  if (!command_.empty()) thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void Notifier::send(Variables variables) {
  if (command_.empty()) return;
  const std::scoped_lock lock(mutex_);
  if (pending_.size() >= pending_events_max)
    return program::print_error("locksmithd", "the notify command lags; an event was dropped");
  pending_.push_back(std::move(variables));
  changed_.notify_all();
}

void Notifier::flush(milliseconds timeout, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, stop, timeout, [this] { return pending_.empty(); });
}

void Notifier::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !pending_.empty(); }) && !stop.stop_requested()) {
    const Variables variables = pending_.front();
    lock.unlock();
    const Ran ran = run_command(command_, variables, timeout_, stop);
    if (!ran.ok()) program::print_error("locksmithd", "the notify command " + ran.detail);
    lock.lock();
    pending_.pop_front();
    changed_.notify_all();
  }
}

}  // namespace conclave::locksmith::daemon
