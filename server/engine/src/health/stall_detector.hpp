#pragma once

#include "requests/proposals.hpp"
#include "requests/reads.hpp"

namespace conclave::engine {

/// Notices when a leader commits nothing, and when a follower cannot follow. Both become part of the member's Health.
class StallDetector {
 public:
  StallDetector(Context& context, const Proposals& proposals, Reads& reads)
      : context_(context), proposals_(proposals), reads_(reads) {}

  void tick();
  /// This member leads, and a commit is overdue. Renewals cannot take effect then, so cluster time stands. It also stands
  /// while the backlog of a stall drains, but not for long: a flood never drains.
  [[nodiscard]] bool holds_time() const { return context_.now < holds_until_; }

 private:
  [[nodiscard]] Duration waited() const { return context_.config.tick * static_cast<std::int64_t>(waited_ticks_); }

  Context& context_;
  const Proposals& proposals_;
  Reads& reads_;
  Index committed_;
  std::uint64_t waited_ticks_ = 0;  // ticks, because a pause of this process is no stall
  Instant holds_until_{};
  Instant next_question_{};
  Instant next_warning_{};
};

}  // namespace conclave::engine
