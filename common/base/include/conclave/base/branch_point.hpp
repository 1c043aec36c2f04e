#pragma once

#include "conclave/base/ids.hpp"

namespace conclave {

/// Where a restored or recovered timeline has left its parent. All zero: not known, as before version 0.4.
struct BranchPoint {
  Term term{};  ///< of the parent's last log entry that it has
  Index index{};
  Revision first_revision{};  ///< its own, before its first write
  bool operator==(const BranchPoint&) const = default;
};

}  // namespace conclave
