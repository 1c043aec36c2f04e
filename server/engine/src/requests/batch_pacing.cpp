#include "batch_pacing.hpp"

#include <algorithm>

namespace conclave::engine {
namespace {

constexpr Duration paced_flush_min = milliseconds(1);
/// Bounds the wait after one flush that stalled.
constexpr Duration paced_flush_max = milliseconds(20);
constexpr int prompt_batches_min = 4;

}  // namespace

void BatchPacing::on_flush(Duration took) { flush_ = took < paced_flush_min ? Duration{} : std::min(took, paced_flush_max); }

void BatchPacing::on_command(Instant now) {
  if (now < return_deadline_) ++returned_;
}

void BatchPacing::on_proposed(Instant now) {
  proposed_ = now;
  is_committing_ = true;
}

void BatchPacing::on_applied(std::size_t commands, Instant proposed, bool is_newest, Instant now) {
  const bool were_prompt = returned_ != 0 && 4 * returned_ >= 3 * answered_;
  prompt_batches_ = were_prompt ? std::min(prompt_batches_ + 1, prompt_batches_min) : 0;
  is_committing_ = !is_newest;
  answered_ = commands;
  returned_ = 0;
  return_deadline_ = std::min(now + flush_ / 2, last_gain(proposed));
}

/// Two groups that take turns need a little more than two flushes for a round. One group must be faster than that.
Instant BatchPacing::last_gain(Instant proposed) const { return proposed + flush_ * 21 / 10; }

Instant BatchPacing::hold_until() const {
  if (prompt_batches_ < prompt_batches_min) return {};
  if (is_committing_) return last_gain(proposed_);
  return returned_ < answered_ ? return_deadline_ : Instant{};
}

}  // namespace conclave::engine
