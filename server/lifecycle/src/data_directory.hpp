#pragma once

#include <filesystem>
#include <optional>
#include "conclave/lifecycle/settings.hpp"
#include "conclave/lifecycle_core/actions.hpp"
#include "conclave/restore/survivor.hpp"

/// The actions on a member's own data. All calls block.
namespace conclave::lifecycle {

[[nodiscard]] std::filesystem::path set_aside_path(const Options& options);
/// With --doctor it changes no data.
[[nodiscard]] action::Inspect::Outcome inspect(const Options& options, LogSink& log);
[[nodiscard]] action::GiveUp::Outcome give_up(const Options& options, const action::GiveUp& request);
/// Spares the next start reading all that was just set aside.
void summarize_set_aside(const Options& options, const StateCopy& copy);

/// Reads the member's data directory or its `set-aside`. The member must not be running.
[[nodiscard]] Result<restore::Survivor> read_closed_directory(const Options& options, const std::filesystem::path& directory,
                                                              LogSink& log);
[[nodiscard]] OwnView view_of(const Identity& self, const restore::Survivor& survivor);

[[nodiscard]] Result<Administrators> administrators_in(const restore::RestoredState& state);
/// On the loop thread.
[[nodiscard]] Administrators administrators_in(const engine::Engine& engine);
/// Gives the first copy of `report` the time of the directory's last write.
void add_last_write(const Options& options, PeerReport& report);

}  // namespace conclave::lifecycle
