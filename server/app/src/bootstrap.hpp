#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/app/options.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/client.hpp"
#include "conclave/engine/start_plan.hpp"

/// How a member finds its cluster before it opens its data directory. All calls block.
namespace conclave::app {

/// How long a member with an empty directory waits for its peers to respond.
inline constexpr Duration probe_timeout = seconds(1);

/// The values that a data directory is created with, if it has to be.
struct FirstStart {
  Incarnation incarnation{};                    ///< zero: a random one
  std::optional<raft::Membership> bootstrap{};  ///< nothing: derived from the options
};

/// Sets this member's cluster in `options`: from its data directory if there is one, else from the cluster that it joins, from
/// discovery, or from the flags.
[[nodiscard]] Result<FirstStart> find_cluster(Options& options, LogSink& log);

/// A client of the cluster at these endpoints. It presents this member's certificate, and its timeout allows for an election.
[[nodiscard]] Result<Client> join_client(const Options& options, const std::vector<std::string>& endpoints);

/// Starts a member with --members and an empty data directory: executes engine::StartPlan until the member has bootstrapped a
/// cluster or may join one, however long that takes. Meanwhile its ports say why it waits. Fails only where waiting does not help:
/// the directory, an address in use, certificate files.
[[nodiscard]] Result<FirstStart> start_as_listed(Options& options, LogSink& log);

struct BackupCheck {
  std::string obstacle;  ///< why no cluster may be bootstrapped; empty: one may
  Index restorable{};    ///< --restore-from reaches at least this index; zero: this machine cannot read it
};
/// Checks whether --backup-to and --restore-from allow a new cluster.
[[nodiscard]] BackupCheck check_backups(const Options& options);

/// Writes this member's data directory from --restore-from, as the first of the cluster that `step` creates. Errors: those of the
/// backup; invalid_argument if another member sees a newer one.
[[nodiscard]] Result<void> bootstrap_from_backup(const Options& options, const engine::start::Found& step, LogSink& log);

}  // namespace conclave::app
