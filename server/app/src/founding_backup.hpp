#pragma once

#include <string>

#include "conclave/app/options.hpp"
#include "conclave/engine/start_plan.hpp"

/// What backups mean for founding a cluster with --members. All calls block on the backup's location.
namespace conclave::app {

struct BackupCheck {
  std::string obstacle;  ///< why no cluster may be founded; empty: nothing stands against it
  Index restorable{};    ///< how far --restore-from reaches at least, as this machine sees it; zero: it does not see it
};
[[nodiscard]] BackupCheck check_backups(const Options& options);

/// Writes this member's data directory from --restore-from, as the first of the cluster that `step` founds. Errors: those of the
/// backup; invalid_argument if another member sees a newer one.
[[nodiscard]] Result<void> found_from_backup(const Options& options, const engine::start::Found& step, LogSink& log);

}  // namespace conclave::app
