#pragma once

#include <vector>

#include "conclave/locksmith_core/life.hpp"

namespace conclave::locksmith {

/// The machine's windows and its group's, which must both be open.
struct RebootCalendar {
  std::vector<Window> own{};
  OffsetAt own_zone = fixed_offset(0);
  std::vector<Window> group{};
  OffsetAt group_zone = fixed_offset(0);

  /// Sets the fields of `now` that concern windows, from its wall clock.
  void fill(Now& now) const;
};

}  // namespace conclave::locksmith
