#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>

#include "session.hpp"

/// Each function adds its verbs to the command line. A verb's callback stores what to run; main runs it after parsing.
namespace conclave::ctl {

/// What the parsed command line asks for; gives the exit code.
using Run = std::function<int(Session&)>;

/// Adds a verb that, when selected, sets `run` to call `work` with `flags`.
template <class Flags>
CLI::App* add_verb(CLI::App& app, Run& run, const char* name, const char* text, const std::shared_ptr<Flags>& flags,
                   int (*work)(Session&, const Flags&)) {
  CLI::App* verb = app.add_subcommand(name, text);
  verb->callback([flags, work, &run] { run = [flags, work](Session& session) { return work(session, *flags); }; });
  return verb;
}

void add_put(CLI::App& app, Run& run);
void add_get(CLI::App& app, Run& run);
void add_del(CLI::App& app, Run& run);
void add_txn(CLI::App& app, Run& run);
void add_update(CLI::App& app, Run& run);
void add_watch(CLI::App& app, Run& run);
void add_lease(CLI::App& app, Run& run);
void add_cluster(CLI::App& app, Run& run);
void add_health(CLI::App& app, Run& run);
void add_settings(CLI::App& app, Run& run);
void add_setup(CLI::App& app, Run& run);
void add_auth(CLI::App& app, Run& run);
void add_user(CLI::App& app, Run& run);
void add_role(CLI::App& app, Run& run);
void add_quota(CLI::App& app, Run& run);
void add_member(CLI::App& app, Run& run);
void add_check(CLI::App& app, Run& run);
void add_clients(CLI::App& app, Run& run);
void add_scrub(CLI::App& app, Run& run);
void add_doctor(CLI::App& app, Run& run);
void add_recover(CLI::App& app, Run& run);
void add_discovery(CLI::App& app, Run& run);
void add_upgrade(CLI::App& app, Run& run);
void add_lock(CLI::App& app, Run& run);
void add_elect(CLI::App& app, Run& run);
void add_partition(CLI::App& app, Run& run);
void add_queue(CLI::App& app, Run& run);
void add_barrier(CLI::App& app, Run& run);
void add_number(CLI::App& app, Run& run);
void add_reboot(CLI::App& app, Run& run);
void add_service(CLI::App& app, Run& run);
void add_backup(CLI::App& app, Run& run);
void add_snapshot(CLI::App& app, Run& run);
void add_history(CLI::App& app, Run& run);
void add_undo(CLI::App& app, Run& run);

/// The conclaved beside this program if there is one, else the bare name, for a lookup in PATH.
[[nodiscard]] std::string path_of_conclaved();

/// "LEASE:CREATE_REVISION:KEY"
[[nodiscard]] Result<Guard> parse_guard(const std::string& text);

}  // namespace conclave::ctl
