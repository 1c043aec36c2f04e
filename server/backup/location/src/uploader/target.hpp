#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "conclave/backup/history.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/base/error.hpp"
#include "conclave/location/location.hpp"
#include "conclave/location/uploader.hpp"

namespace conclave::uploader {

/// One thread's location and encryption key.
struct Target {
  std::unique_ptr<location::Location> store;
  std::shared_ptr<const backup::Key> key;  ///< null: they are not encrypted
  [[nodiscard]] std::string key_name() const { return key ? key->name() : std::string(); }
};
/// Requests under way end soon after `over`, which outlives it.
[[nodiscard]] Result<Target> open_target(const Plan& plan, const std::atomic<bool>* over);

using SteadyClock = std::chrono::steady_clock;
using SteadyTime = SteadyClock::time_point;

/// Milliseconds since 1970.
[[nodiscard]] std::int64_t wall_clock();

/// Logs one line when an operation starts failing, and one when it recovers.
class FailureLog {
 public:
  FailureLog(LogSink& log, std::string_view fails, std::string_view goes_on) : log_(log), fails_(fails), goes_on_(goes_on) {}
  void note(const std::string& location, const Error& why);
  void recovered(const std::string& location);

 private:
  LogSink& log_;
  std::string_view fails_;
  std::string_view goes_on_;
  bool failing_ = false;
  bool refused_ = false;  // the last line was about another history, which must be logged even if something else failed before
};

/// Proof that the location holds another history. While `file` exists, this cluster writes and deletes nothing there.
struct Conflict {
  std::string file;
  HistoryId theirs;
  std::string evidence{};  ///< why it is another history, if the identities do not show it

  /// Names both histories and says what to do.
  [[nodiscard]] Error error(const std::string& location, const HistoryId& ours) const {
    if (theirs == ours && !ours.timeline.is_zero() && !evidence.empty()) {
      return {Errc::wrong_cluster,
              location + " has writes that this cluster lacks, as after a rollback of its disks: " + file + " does not fit " +
                  backup::describe(ours) + " (" + evidence +
                  "); nothing is written there. To go back to the "
                  "backup's state and lose the writes since the rollback, stop all members, move their data directories away, "
                  "start them and run `conclavectl recover`; to keep the present state, set backup-to to an empty location"};
    }
    const std::string whose = theirs.cluster.is_zero() ? "cannot be read" : "belongs to " + backup::describe(theirs);
    return {Errc::wrong_cluster, location + " has the backup of another cluster: " + file + " " + whose + ", and this is " +
                                     backup::describe(ours) + (evidence.empty() ? "" : " (" + evidence + ")") +
                                     "; nothing is written there: restore that backup with conclave-restore if you need its "
                                     "data, or set backup-to to an empty location"};
  }
};

}  // namespace conclave::uploader
