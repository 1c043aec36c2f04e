#pragma once

#include <cstdint>
#include <string>

#include "session.hpp"

namespace conclave::locksmith::ctl {

struct LockRequest {
  std::string name;  ///< of the machine; empty: this one
  std::string reason;
  std::string wait;  ///< see patience_of()
  std::int64_t priority = 0;
};

/// Takes a machine's slot by hand, which keeps the machine up, and says where that does not hold. Returns the exit code.
[[nodiscard]] int lock_by_hand(Session& session, const LockRequest& request);

}  // namespace conclave::locksmith::ctl
