#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include "doctor.hpp"

namespace conclave::lifecycle {

/// Connects a running member's loop with the driver and the doctor, which have other threads.
class EngineLink {
 public:
  /// All references outlive it.
  EngineLink(std::unique_ptr<RunningMember> member, const Options& options, SharedLifecycle& lifecycle, Doctor& doctor);
  ~EngineLink() { doctor_.withdraw(); }
  EngineLink(const EngineLink&) = delete;
  EngineLink& operator=(const EngineLink&) = delete;

  /// Runs the loop on this thread, until the member ends.
  [[nodiscard]] action::Stop::Outcome run();

  // For one other thread. They return at once when the member has ended, and the result is void then.
  [[nodiscard]] action::Observe::Outcome observe(const action::Observe& request);
  void pause(Duration span);
  void stop(const Error& why);
  [[nodiscard]] bool has_ended() const { return mailbox_->has_ended(); }

 private:
  /// Shared with the handlers that are still queued when the loop ends.
  struct Mailbox {
    std::mutex mutex;
    std::condition_variable changed;
    std::optional<action::Observe::Outcome> observed;
    bool ended = false;
    bool has_new_visitor = false;  // it ends a pause, because the visitor may show that this member must stop

    [[nodiscard]] bool has_ended() {
      const std::scoped_lock lock(mutex);
      return ended;
    }
  };
  [[nodiscard]] OwnView full_view() const;

  const std::unique_ptr<RunningMember> member_;
  const Options& options_;
  Doctor& doctor_;
  const std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
  bool has_rival_ = false;
};

}  // namespace conclave::lifecycle
