#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/client.hpp"
#include "conclave/lifecycle_core/start_plan.hpp"
#include "doctor.hpp"
#include "metrics_port.hpp"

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
/// discovery, or from the flags. `metrics_port`, here and below, may be null; it says why the member waits.
[[nodiscard]] Result<FirstStart> find_cluster(Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log);

/// The members of --members, and the survivor of --recover-from.
[[nodiscard]] std::vector<InitialMember> known_members(const Options& options);
/// What this member presents and trusts as a client of other members; nothing: clients need no TLS.
[[nodiscard]] std::optional<TlsOptions> client_tls_of(const Options& options);

/// A client of the cluster at these endpoints. It presents this member's certificate, and its timeout allows for an election.
[[nodiscard]] Result<Client> join_client(const Options& options, const std::vector<std::string>& endpoints);
/// Asks the cluster to add this member as a learner, in the role that the options give it.
[[nodiscard]] Result<void> add_self(Client& client, const Options& options);
/// Executes a start::Join: sets the ids of the cluster and of this member in `options`.
[[nodiscard]] FirstStart join_cluster(Options& options, const lifecycle::start::Join& step, Incarnation incarnation, LogSink& log);

/// Starts a member with --members and an empty data directory: executes lifecycle::StartPlan until the member has bootstrapped a
/// cluster or may join one, however long that takes. Meanwhile its ports say why it waits. Fails only where waiting does not help:
/// the directory, an address in use, certificate files; and with `cancelled` if `doctor` has an order for the next start.
[[nodiscard]] Result<FirstStart> start_as_listed(Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log);

/// If `doctor` has that order, or if --recover-from names this member and its --recovery-id is new here, replaces the data
/// directory with that of the cluster's successor, or logs why it refuses to. Either way the id is used afterwards. Waits while it
/// cannot tell whether the old cluster has a quorum. Errors: those of the directory and the ports.
[[nodiscard]] Result<void> recover_if_due(const Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log);

struct BackupCheck {
  std::string obstacle;  ///< why no cluster may be bootstrapped; empty: one may
  Index restorable{};    ///< --restore-from reaches at least this index; zero: this machine cannot read it
};
/// Checks whether --backup-to and --restore-from allow a new cluster.
[[nodiscard]] BackupCheck check_backups(const Options& options);

/// Writes this member's data directory from --restore-from, as the first of the cluster that `step` creates. Errors: those of the
/// backup; invalid_argument if another member sees a newer one.
[[nodiscard]] Result<void> bootstrap_from_backup(const Options& options, const lifecycle::start::Found& step, LogSink& log);

}  // namespace conclave::app
