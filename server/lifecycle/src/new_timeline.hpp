#pragma once

#include <optional>
#include "conclave/lifecycle/settings.hpp"
#include "conclave/lifecycle_core/actions.hpp"
#include "conclave/restore/survivor.hpp"

/// The actions that found a cluster from an earlier state. All calls block.
namespace conclave::lifecycle {

[[nodiscard]] action::CheckBackup::Outcome check_backups(const Options& options, const action::CheckBackup& request);
/// Errors: those of the backup; invalid_argument if another member sees a newer one.
[[nodiscard]] action::Restore::Outcome bootstrap_from_backup(const Options& options, const start::Found& step, LogSink& log);
/// `own` is the member's data, if it has read any.
[[nodiscard]] action::Recover::Outcome recover(const Options& options, const action::Recover& request,
                                               std::optional<restore::Survivor> own, LogSink& log);

}  // namespace conclave::lifecycle
