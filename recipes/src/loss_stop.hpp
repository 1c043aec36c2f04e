#pragma once

#include <stop_token>

#include "conclave/client_loop.hpp"

namespace conclave::recipes {

/// The source of a token that tells the program to stop its work. In a forked child, where nothing is held, the token counts as
/// stopped.
class LossStop {
 public:
  LossStop();
  ~LossStop();
  LossStop(const LossStop&) = delete;
  LossStop& operator=(const LossStop&) = delete;

  [[nodiscard]] std::stop_token token() const { return source_.get_token(); }
  /// On the client's thread.
  void request(ClientLoop& loop) const {
    if (!source_.stop_requested()) loop.request_stop(source_);
  }
  /// On a thread of the program, which then runs the stop callbacks.
  void request_here() { source_.request_stop(); }

 private:
  std::stop_source source_;
};

}  // namespace conclave::recipes
