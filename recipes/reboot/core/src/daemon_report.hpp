#pragma once

#include "conclave/locksmith_core/records.hpp"

namespace conclave::locksmith {

/// The facts that daemons up to 0.5.0 report only in a sentence.
struct ReportedFacts {
  bool awaits_reboot = false;  ///< the obstacle ends with another machine's reboot
  bool check_fails = false;    ///< meaningful only while the machine checks its health after a boot
};

/// Reads the report of a daemon of any version. No other code may draw conclusions from Presence::detail.
[[nodiscard]] ReportedFacts reported_facts(const Presence& presence);

}  // namespace conclave::locksmith
