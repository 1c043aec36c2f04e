#pragma once

#include <functional>

#include "session.hpp"

namespace conclave::scheduler {

/// Decides, on the main thread, when an agent or a scheduler may start and when it must end. Both retry every failed request, so
/// they would otherwise look healthy while the cluster refuses their work.
class Supervisor {
 public:
  /// `restart` is SIGTERM and `stop` is SIGINT, as the units send them.
  enum class End : std::uint8_t { restart, stop, finished, permission_denied };

  /// Blocks SIGTERM and SIGINT, in this thread and in all that it starts afterwards.
  Supervisor();
  /// Tells systemd that the settings are valid, and waits until the user has the rights that the daemon needs. Then calls `start`
  /// on the client's thread, and waits for a reason to end. The rights are checked again every `check_every`. A refusal is logged.
  [[nodiscard]] End run(const Session& session, milliseconds check_every, std::function<void()> start,
                        const std::function<bool()>& is_finished) const;

 private:
  [[nodiscard]] std::optional<End> await_end(milliseconds patience) const;
  [[nodiscard]] std::optional<End> await_rights(const Session& session) const;
};

}  // namespace conclave::scheduler
