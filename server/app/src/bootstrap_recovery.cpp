#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "bootstrap.hpp"
#include "conclave/archive/succession.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/restore/recovery.hpp"
#include "conclave/restore/stored_copies.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"
#include "waiting_ports.hpp"

namespace conclave::app {
namespace {

using Verdict = lifecycle::RecoveryVerdict;

Incarnation random_incarnation() {
  std::random_device device;
  return Incarnation(std::uniform_int_distribution<std::uint64_t>(1)(device));
}

/// Founds the successor of a cluster without a quorum, from the newest copy that this member has or can read.
class Recovery {
 public:
  /// `owner` is nothing if the directory is empty.
  Recovery(const Options& options, std::optional<storage::Owner> owner, Doctor::Order order, Doctor& doctor, LogSink& log)
      : owner_(std::move(owner)), order_(std::move(order)), doctor_(doctor), log_(log), view_{options} {}

  /// Returns why it did not recover, or an empty string. Errors: those of the directory and the ports.
  Result<std::string> run(MetricsPort* metrics_port);

 private:
  [[nodiscard]] Result<Verdict> await_decision();
  [[nodiscard]] Result<std::string> found_successor(const StateCopy& source);
  [[nodiscard]] std::vector<raft::Member> waiting_members() const;
  [[nodiscard]] Result<void> write(restore::NewCluster cluster);
  void revoke_successors_of(const StateCopy& source) const;

  const std::optional<storage::Owner> owner_;
  Doctor::Order order_;
  Doctor& doctor_;
  LogSink& log_;
  OwnView view_;
  std::optional<restore::Survivor> survivor_;
  std::unique_ptr<WaitingPorts> ports_;
  Surveyor::Findings findings_;
};

Result<std::string> Recovery::run(MetricsPort* metrics_port) {
  const Options options = view_.options;
  const auto incarnation = owner_ ? random_incarnation() : storage::reserve_incarnation(options.data_dir);
  if (!incarnation) return fail(incarnation.error());
  view_ = {options, *incarnation, owner_ ? report_with_data(owner_->cluster) : PeerReport{.empty = true}};
  view_.administrators = Administrators{true};
  auto ports = WaitingPorts::open(view_, metrics_port, doctor_, log_);
  if (!ports) return fail(ports.error());
  ports_ = std::move(*ports);
  if (owner_) {
    ports_->update(view_.report, "reading its data to recover the cluster");
    auto survivor = read_closed_directory(options, options.data_dir, log_);
    // One that has never received any state can still recover from the backup.
    if (!survivor && survivor.error().code != Errc::invalid_argument) return fail(survivor.error());
    if (survivor) {
      survivor_ = std::move(*survivor);
      const std::string obstacle = view_.report.obstacle;
      view_ = view_of(options, *incarnation, *survivor_);
      view_.report.obstacle = obstacle;
      ports_->set_view(view_);
    }
  }
  const auto verdict = await_decision();
  if (!verdict) return fail(verdict.error());
  return verdict->kind == Verdict::Kind::proceed ? found_successor(verdict->source) : verdict->reason;
}

Result<Verdict> Recovery::await_decision() {
  const Options& options = view_.options;
  for (Instant since = transport::Transport::clock();;) {
    OwnView view = view_;
    view.callers = ports_->recent_callers();
    doctor_.complete(view.report);
    auto findings = doctor_.surveyor().run(view);
    if (!findings) return fail(findings.error());
    const std::vector<StateCopy> earlier = std::exchange(findings_, std::move(*findings)).survey.stored;
    Verdict verdict = lifecycle::judge_recovery(findings_.survey, findings_.diagnosis, options.name, order_.recovery);
    if (std::string growth = lifecycle::growth_of_backup(verdict.source, earlier, findings_.survey.stored); !growth.empty())
      return Verdict{Verdict::Kind::refuse, std::move(growth)};
    if (verdict.kind == Verdict::Kind::refuse) return verdict;
    const Instant now = transport::Transport::clock();
    if (verdict.kind == Verdict::Kind::wait) {
      // An operator who accepts the loss takes the decision over.
      if (doctor_.order()->recovery.origin != order_.recovery.origin) order_ = *doctor_.order();
      since = now;
      ports_->announce(view_.report, "cannot recover the cluster yet: " + verdict.reason);
    } else {
      const Duration needed = options.election_timeout * findings_.diagnosis.election_timeouts;
      if (now - since >= needed) return verdict;
      ports_->announce(view_.report, verdict.reason + "; recovering it from " + lifecycle::describe(verdict.source) +
                                         " unless one forms within " + duration_text(needed));
    }
    std::this_thread::sleep_for(options.election_timeout / 2);
  }
}

/// In the roles that they had.
std::vector<raft::Member> Recovery::waiting_members() const {
  const Options& options = view_.options;
  std::vector<raft::Member> members;
  for (std::size_t i = 0; i < findings_.peers.size(); ++i) {
    const InitialMember& peer = findings_.peers[i];
    const auto is_in = [&](const auto& list) { return std::ranges::count(list, peer.name, &InitialMember::name) != 0; };
    const auto known = std::ranges::find(view_.membership.members, peer.name, &raft::Member::name);
    const bool is_known = known != view_.membership.members.end();
    if (!findings_.survey.answers.at(i).report || !(is_known || is_in(options.initial_cluster) || is_in(options.standby_members)))
      continue;
    members.push_back({engine::member_id(options.cluster_token, peer.name),
                       Incarnation(),
                       peer.name,
                       peer.peer_address,
                       {},
                       {},
                       is_known ? known->standby : !is_in(options.initial_cluster),
                       is_known && known->replica});
  }
  return members;
}

Result<std::string> Recovery::found_successor(const StateCopy& source) {
  const Options& options = view_.options;
  ports_->update(view_.report, "recovering the cluster from " + lifecycle::describe(source));
  const auto key = key_of(backup_of(view_));
  const bool is_own = source.kind == StateCopy::Kind::member;
  auto own = std::exchange(survivor_, std::nullopt);
  if (!is_own) own.reset();  // its memory is needed
  auto state = is_own ? std::move(own->state) : key ? read_copy(view_, source, key->get(), log_) : fail(key.error());
  if (!state) return "cannot read " + lifecycle::name_of(source) + ": " + state.error().context;
  if (lifecycle::lacks_writes_of(restore::with_position_of(*state, source), source))
    return lifecycle::name_of(source) + " has changed";
  const auto& members = view_.membership.members;
  if (is_own && std::ranges::count(members, options.name, &raft::Member::name) == 0)
    log_.warning("restore", {{"warning", "this member was removed from its cluster, and lacks all writes since then"}});
  restore::Succession succession{options.cluster_token,
                                 engine::drawn_cluster_id(options.cluster_token, view_.incarnation),
                                 {options.name, options.advertise_peer},
                                 options.initial_cluster,
                                 waiting_members(),
                                 view_.membership.settings,
                                 backup_of(view_).to};
  const std::string& loses = findings_.diagnosis.loses;
  if (order_.recovery.origin == lifecycle::RecoveryOrder::Origin::deadline)
    succession.loss = "the recovery at " + backup::text_of_time(std::chrono::floor<seconds>(backup::time_now())) + " lost " + loses;
  auto cluster = restore::plan_recovery(std::move(*state), succession);
  if (!cluster) return fail(cluster.error());
  revoke_successors_of(source);
  if (auto written = write(std::move(*cluster)); !written) return fail(written.error());
  log_.warning("recovered the cluster from this member; writes after its last revision are lost",
               {{"revision", source.revision.value()},
                {"from", lifecycle::describe(source)},
                {"loses", loses},
                {"why", order_.reason},
                {"old_cluster", to_string(source.cluster)},
                {"cluster", to_string(succession.id)},
                {"old_data", owner_ ? options.data_dir + "/" + storage::set_aside_name : "none"}});
  return std::string();
}

/// The new cluster can continue only the last timeline of the backup. Those after the source's are of drills, which the source has
/// outlived and whose loss the diagnosis has named. Their files stay.
void Recovery::revoke_successors_of(const StateCopy& source) const {
  const auto& stored = findings_.survey.stored;
  const auto own = std::find_if(stored.rbegin(), stored.rend(), [&](const StateCopy& copy) {
    return copy.kind == StateCopy::Kind::backup && lifecycle::is_same_history(copy, source);
  });
  const uploader::Plan plan = backup_of(view_);
  if (own == stored.rend() || plan.to.empty()) return;
  for (auto later = stored.rbegin(); later != own; ++later) {
    if (const auto revoked = archive::revoke_succession(plan.to, plan.endpoint, {later->cluster, later->timeline}); !revoked)
      log_.warning("backup", {{"warning", "it still names " + later->place + " as the successor: " + revoked.error().context}});
  }
}

Result<void> Recovery::write(restore::NewCluster cluster) {
  const Options& options = view_.options;
  std::ranges::find(cluster.membership.members, options.name, &raft::Member::name)->incarnation = view_.incarnation;
  const auto fill = [&](const std::filesystem::path& directory) {
    return restore::write_member(cluster, options.name, directory, log_);
  };
  if (!owner_) return fill(options.data_dir);
  if (auto replaced = storage::replace_data(options.data_dir, options.recovery_id, fill); !replaced) return replaced;
  if (!view_.report.copies.empty()) static_cast<void>(set_aside_copy(options, log_, view_.report.copies.front()));
  return {};
}

/// The order that --recover-from gives, if it gives one at this start.
Result<std::optional<Doctor::Order>> order_of_flags(const Options& options, const std::optional<storage::Owner>& owner,
                                                    LogSink& log) {
  if (options.recover_from.name != options.name || !owner) return std::nullopt;
  const auto used = storage::is_recovery_used(options.data_dir, options.recovery_id);
  if (!used) return fail(used.error());
  if (!*used) return Doctor::Order{.reason = "--recover-from"};
  log.warning("--recover-from is not used: this member has seen that --recovery-id before; a new recovery needs another",
              {{"id", options.recovery_id}});
  return std::nullopt;
}

}  // namespace

Result<void> recover_if_due(const Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner) return fail(owner.error());
  Options own = options;
  if (*owner && !options.token_given) own.cluster_token = (*owner)->cluster_token;
  if (*owner && !options.name_given) own.name = (*owner)->name;
  // The start reports a directory of another member.
  if (*owner && ((*owner)->name != own.name || (*owner)->cluster_token != own.cluster_token)) return {};
  const auto order = doctor.order() ? doctor.order() : order_of_flags(own, *owner, log);
  if (!order) return fail(order.error());
  if (!*order) return {};
  doctor.begin(**order);
  const auto refusal = Recovery(own, *owner, **order, doctor, log).run(metrics_port);
  doctor.finish(refusal.value_or(""));
  const bool by_flag = (*order)->recovery.origin == lifecycle::RecoveryOrder::Origin::flag;
  if (!refusal) return fail(refusal.error().code, (by_flag ? "--recover-from: " : "recovery: ") + refusal.error().context);
  if (refusal->empty()) return {};
  log.error("recovery refused; starting as usual",
            {{"why", *refusal},
             {"advice", by_flag ? "a later recovery from this member needs another --recovery-id" : "run `conclavectl doctor`"}});
  // Otherwise an option that was set by mistake would take effect at some later outage.
  return by_flag ? storage::mark_recovery_used(options.data_dir, options.recovery_id) : Result<void>();
}

}  // namespace conclave::app
