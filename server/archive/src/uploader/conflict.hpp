#pragma once

#include <string>

#include "conclave/backup/history.hpp"
#include "conclave/base/error.hpp"

namespace conclave::shipper {

/// Proof that the place holds another history. While `file` exists, this cluster writes and deletes nothing there.
struct Conflict {
  std::string file;
  backup::History theirs;
  std::string evidence{};  ///< why it is another history, if the identities do not show it

  /// Names both histories and says what to do.
  [[nodiscard]] Error error(const std::string& place, const backup::History& ours) const {
    const std::string whose = theirs.cluster.is_zero() ? "cannot be read" : "is of " + describe(theirs);
    return {Errc::wrong_cluster, place + " has the backup of another cluster: " + file + " " + whose + ", and this is " +
                                     describe(ours) + (evidence.empty() ? "" : " (" + evidence + ")") +
                                     ". Nothing is written there. If that backup has the data you want, restore it with "
                                     "conclave-restore; otherwise set backup-to to an empty place"};
  }
};

}  // namespace conclave::shipper
