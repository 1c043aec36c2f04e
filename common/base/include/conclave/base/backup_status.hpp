#pragma once

#include <cstdint>
#include <string>

#include "conclave/base/ids.hpp"

namespace conclave {

/// The continuous backup as the leader last read it back. Times are milliseconds since 1970.
struct BackupStatus {
  std::string place{};
  std::int64_t first_millis = 0;  ///< with `last_millis` the span that can be restored; zero: nothing can
  std::int64_t last_millis = 0;
  Revision first_revision{};
  Revision last_revision{};
  std::uint64_t bytes = 0;
  std::uint64_t files = 0;
  std::int64_t checked_millis = 0;  ///< when it was last read back; zero: never
  std::string key{};                ///< name of the key; empty: not encrypted
  bool failing = false;             ///< `error` still holds
  std::string error{};              ///< the last one; empty: there was none
  std::int64_t error_millis = 0;
  std::string warning{};  ///< something an operator should look at although the backup works
  // Only the leader's own process knows these two.
  bool verified = false;   ///< it has read back every file that a restore needs, and has found no fault since
  bool has_rival = false;  ///< the location shows another cluster as this one's successor
  bool operator==(const BackupStatus&) const = default;
};

}  // namespace conclave
