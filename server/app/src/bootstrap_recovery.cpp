#include <random>
#include <thread>
#include <utility>

#include "bootstrap.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/engine/rejoin_plan.hpp"
#include "conclave/restore/recovery.hpp"
#include "conclave/storage/replacement.hpp"
#include "settings.hpp"
#include "waiting_ports.hpp"

namespace conclave::app {
namespace {

using Verdict = restore::RecoveryVerdict;

constexpr std::chrono::milliseconds survivor_query_timeout = seconds(2);

Incarnation random_incarnation() {
  std::random_device device;
  return Incarnation(std::uniform_int_distribution<std::uint64_t>(1)(device));
}

class Recovery {
 public:
  Recovery(const Options& options, const storage::Owner& owner, LogSink& log)
      : options_(options), owner_(owner), log_(log), report_(report_with_data(owner.cluster)) {}

  Result<void> run(MetricsPort* metrics_port);

 private:
  [[nodiscard]] Result<restore::Survivor> read_own_data();
  [[nodiscard]] Result<Verdict> ask_others(const restore::Survivor& survivor);
  [[nodiscard]] Result<Verdict> await_decision(const restore::Survivor& survivor);
  [[nodiscard]] Result<void> replace_own_data(restore::Survivor survivor);

  const Options& options_;
  const storage::Owner& owner_;
  LogSink& log_;
  const PeerReport report_;
  const Incarnation incarnation_ = random_incarnation();
  std::unique_ptr<WaitingPorts> ports_;
  std::vector<engine::PeerAnswer> answers_;
};

Result<void> Recovery::run(MetricsPort* metrics_port) {
  auto ports = WaitingPorts::open(options_, incarnation_, report_, metrics_port, log_);
  if (!ports) return fail(ports.error());
  ports_ = std::move(*ports);
  ports_->update(report_, "reading its data to recover the cluster");
  auto survivor = read_own_data();
  if (!survivor && survivor.error().code != Errc::invalid_argument) return fail(survivor.error());
  const auto verdict = survivor ? await_decision(*survivor) : Verdict{Verdict::Kind::refuse, survivor.error().context};
  if (!verdict) return fail(verdict.error());
  if (verdict->kind == Verdict::Kind::proceed) return replace_own_data(std::move(*survivor));
  log_.error("recovery refused; starting as usual",
             {{"why", verdict->reason}, {"advice", "a later recovery from this member needs another --recovery-id"}});
  // Otherwise an option that was set by mistake would take effect at some later outage.
  return storage::mark_recovery_used(options_.data_dir, options_.recovery_id);
}

/// A container may have no other writable place than the data directory.
Result<restore::Survivor> Recovery::read_own_data() {
  const auto scratch = storage::make_scratch_directory(options_.data_dir);
  if (!scratch) return fail(scratch.error());
  auto survivor = restore::open_survivor(options_.data_dir, log_, *scratch);
  if (auto cleaned = storage::finish_replacement(options_.data_dir); !cleaned) return fail(cleaned.error());
  return survivor;
}

Result<Verdict> Recovery::ask_others(const restore::Survivor& survivor) {
  const auto others = restore::ask_members(survivor, client_tls_of(options_), survivor_query_timeout);
  if (!others) return fail(others.error());
  engine::OwnDirectory own{options_.name, owner_.member, incarnation_, owner_.cluster};
  for (const raft::Member& member : survivor.membership.members) own.members.push_back({member.name, member.peer_address});
  const auto peers = other_members(options_, engine::peers_to_ask(own, options_.initial_cluster, answers_));
  auto answers = transport::probe_peers(inquiry_settings(options_, incarnation_), peers, probe_timeout);
  if (!answers) return fail(answers.error());
  answers_ = std::move(*answers);
  return restore::judge_recovery(survivor, answers_, *others);
}

Result<Verdict> Recovery::await_decision(const restore::Survivor& survivor) {
  for (Instant since = transport::Transport::clock();;) {
    auto verdict = ask_others(survivor);
    if (!verdict || verdict->kind == Verdict::Kind::refuse) return verdict;
    const Instant now = transport::Transport::clock();
    if (verdict->kind == Verdict::Kind::wait) {
      since = now;
      ports_->announce(report_, "cannot recover the cluster yet: " + verdict->reason);
    } else {
      const Duration needed = options_.election_timeout * verdict->election_timeouts;
      if (now - since >= needed) return verdict;
      ports_->announce(report_,
                       verdict->reason + "; recovering it from this member unless one forms within " + duration_text(needed));
    }
    std::this_thread::sleep_for(options_.election_timeout / 2);
  }
}

Result<void> Recovery::replace_own_data(restore::Survivor survivor) {
  ports_->update(report_, "recovering the cluster from its data");
  const Revision revision = survivor.state.meta.revision;
  const auto cluster =
      restore::plan_recovery(std::move(survivor), {options_.name, options_.advertise_peer}, options_.initial_cluster,
                             engine::drawn_cluster_id(options_.cluster_token, incarnation_));
  if (!cluster) return fail(cluster.error());
  auto replaced = storage::replace_data(options_.data_dir, options_.recovery_id, [&](const std::filesystem::path& directory) {
    return restore::write_member(*cluster, options_.name, directory, log_);
  });
  if (!replaced) return replaced;
  log_.warning("recovered the cluster from this member; writes after its last revision are lost",
               {{"revision", revision.value()},
                {"old_cluster", to_string(owner_.cluster)},
                {"cluster", to_string(cluster->id)},
                {"old_data", options_.data_dir + "/" + storage::set_aside_name}});
  return {};
}

}  // namespace

Result<void> recover_if_due(const Options& options, MetricsPort* metrics_port, LogSink& log) {
  if (options.recover_from.name != options.name) return {};
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner) return fail(owner.error());
  // The start reports a directory of another member.
  if (!*owner || (*owner)->name != options.name || (options.token_given && (*owner)->cluster_token != options.cluster_token))
    return {};
  const auto used = storage::is_recovery_used(options.data_dir, options.recovery_id);
  if (!used) return fail(used.error());
  if (*used) {
    log.warning("--recover-from is not used: this member has seen that --recovery-id before; a new recovery needs another",
                {{"id", options.recovery_id}});
    return {};
  }
  Options survivor = options;
  survivor.cluster_token = (*owner)->cluster_token;
  if (auto done = Recovery(survivor, **owner, log).run(metrics_port); !done)
    return fail(done.error().code, "--recover-from: " + done.error().context);
  return {};
}

}  // namespace conclave::app
