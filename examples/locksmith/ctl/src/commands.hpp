#pragma once

#include <CLI/CLI.hpp>
#include <functional>

#include "program.hpp"
#include "session.hpp"

/// Each function adds its verbs to the command line. A verb's callback stores what to run; main runs it after parsing.
namespace conclave::locksmith::ctl {

/// What the parsed command line asks for; gives the exit code.
using Verb = std::function<int(Session&)>;

void add_looks(CLI::App& app, Verb& run);                ///< status, groups, machines, history
void add_slots(CLI::App& app, Verb& run);                ///< lock, unlock, evict, need-reboot, accept, forget
void add_reboot(CLI::App& app, Verb& run, Ports ports);  ///< reboot
void add_run(CLI::App& app, Verb& run);                  ///< run
void add_cancel(CLI::App& app, Verb& run);               ///< cancel
CLI::App& add_policy(CLI::App& app, Verb& run);          ///< set-max, group show, set and edit; gives `group`
void add_pause(CLI::App& app, Verb& run);                ///< pause, resume
void add_import(CLI::App& app, Verb& run);               ///< import

/// The group after a change: its status as JSON, or `text` and what is wrong with the group since.
int show_changed(Session& session, Group& group, const std::string& text);

/// report_error() for a change of the group's run. It also says which login that needs.
int report_run_error(const Session& session, const Error& error);

/// "10m", or "forever".
[[nodiscard]] Result<Wait> patience_of(const std::string& text);
/// Takes a slot, waiting as long as `patience` says, and ends early on an interrupt. Nothing is held after an error.
[[nodiscard]] Result<Attempt> take_slot(Group& group, const Claim& claim, Wait patience);

}  // namespace conclave::locksmith::ctl
