#include <algorithm>
#include <thread>

#include "bootstrap.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"
#include "settings.hpp"
#include "waiting_ports.hpp"

namespace conclave::app {
namespace {

constexpr Duration round_pause_min = milliseconds(20);
constexpr Duration round_pause_max = milliseconds(500);
/// The pause between expensive attempts: listing or reading a backup, logging in.
constexpr Duration costly_retry = seconds(5);
constexpr std::chrono::milliseconds admission_status_timeout = seconds(5);

bool is_listed(const Options& options, const std::string& name) {
  return std::ranges::count(options.initial_cluster, name, &InitialMember::name) != 0;
}

lifecycle::StartPlan::Options plan_options(const Options& options, Incarnation incarnation) {
  lifecycle::StartPlan::Options plan{options.cluster_token, options.name, incarnation, options.initial_cluster,
                                     !options.restore_from.empty()};
  if (!options.recover_from.name.empty()) plan.contacts.push_back(options.recover_from);
  plan.standbys = options.standby_members;
  return plan;
}

class ListedStart {
 public:
  ListedStart(Options& options, Incarnation incarnation, Doctor& doctor, LogSink& log)
      : options_(options), incarnation_(incarnation), doctor_(doctor), log_(log), plan_(plan_options(options, incarnation)) {}

  Result<FirstStart> run(MetricsPort* metrics_port);

 private:
  using Outcome = std::optional<FirstStart>;  // nothing: probe again

  [[nodiscard]] Result<std::vector<peering::PeerAnswer>> probe() const;
  [[nodiscard]] std::string obstacle() const;
  void check_backups_if_due();
  Outcome execute(const lifecycle::start::Wait& step);
  Outcome execute(const lifecycle::start::Found& step);
  Outcome execute(const lifecycle::start::Join& step);
  Outcome execute(const lifecycle::start::RequestAdmission& step);
  [[nodiscard]] Result<void> request_admission(const lifecycle::start::RequestAdmission& step);
  void announce(const std::string& reason);
  Outcome retry_later(const std::string& reason);

  Options& options_;
  const Incarnation incarnation_;
  const Instant began_ = transport::Transport::clock();
  Doctor& doctor_;
  LogSink& log_;
  lifecycle::StartPlan plan_;
  std::unique_ptr<WaitingPorts> ports_;
  BackupCheck backups_{"its backup location has not been checked yet"};
  std::optional<Instant> backups_checked_;
  std::string reason_;
  Duration pause_ = round_pause_min;
};

Result<FirstStart> ListedStart::run(MetricsPort* metrics_port) {
  auto ports = WaitingPorts::open({options_, incarnation_, plan_.report(backups_.obstacle, {})}, metrics_port, doctor_, log_);
  if (!ports) return fail(ports.error());
  ports_ = std::move(*ports);
  for (;;) {
    if (doctor_.order()) return fail(Errc::cancelled);
    const auto answers = probe();
    if (!answers) return fail(answers.error());
    // Joining must not depend on the backup, which may be unreachable on the same bad day.
    if (std::ranges::all_of(*answers, [](const peering::PeerAnswer& answer) { return answer.cluster.is_zero(); }))
      check_backups_if_due();
    const lifecycle::start::Step step = plan_.next(*answers, obstacle());
    if (auto first = std::visit([this](const auto& one) { return execute(one); }, step)) return std::move(*first);
  }
}

/// A spare that has recovered the cluster leads it, and only its calls tell the listed members of it.
Result<std::vector<peering::PeerAnswer>> ListedStart::probe() const {
  std::vector<InitialMember> peers = plan_.peers();
  const auto is_planned = [this](const std::string& name) {
    return std::ranges::count(plan_.peers(), name, &InitialMember::name) != 0;
  };
  for (const InitialMember& caller : ports_->recent_callers())
    if (!is_planned(caller.name)) peers.push_back(caller);
  auto answers = transport::probe_peers(inquiry_settings(options_, incarnation_), other_members(options_, peers), probe_timeout);
  if (answers) {
    std::erase_if(*answers, [&](const peering::PeerAnswer& answer) {
      return !is_planned(answer.name) && !(answer.report && answer.report->leads);
    });
  }
  return answers;
}

std::string ListedStart::obstacle() const {
  const std::string caller = ports_->recent_caller();
  if (!caller.empty())
    return "member " + caller + " is running and connects to " + options_.name +
           ": run `conclavectl doctor`, add it to --members, or stop it";
  PeerReport report;
  doctor_.complete(report);
  if (!report.copies.empty())
    return options_.data_dir + "/" + storage::set_aside_name +
           " holds data of a cluster: run `conclavectl doctor`, or move it away";
  // With a short --members, only their calls show that other members have newer data.
  const bool has_listened = transport::Transport::clock() - began_ >= callers_remembered || options_.restore_from.empty();
  return backups_.obstacle.empty() && !has_listened ? "listening for running members before it restores" : backups_.obstacle;
}

void ListedStart::check_backups_if_due() {
  if (backups_checked_ && transport::Transport::clock() - *backups_checked_ < costly_retry) return;
  backups_ = is_listed(options_, options_.name) ? check_backups(options_) : BackupCheck{};
  backups_checked_ = transport::Transport::clock();
}

void ListedStart::announce(const std::string& reason) {
  ports_->announce(plan_.report(obstacle(), backups_.restorable), reason);
  reason_ = reason;
}

ListedStart::Outcome ListedStart::retry_later(const std::string& reason) {
  announce(reason);
  std::this_thread::sleep_for(costly_retry);
  return std::nullopt;
}

ListedStart::Outcome ListedStart::execute(const lifecycle::start::Wait& step) {
  // It grows slowly, so that members which start together join soon after the first has opened its directory.
  pause_ = step.reason == reason_ ? std::min(pause_ + pause_ / 8, round_pause_max) : round_pause_min;
  announce(step.reason);
  std::this_thread::sleep_for(pause_);
  return std::nullopt;
}

ListedStart::Outcome ListedStart::execute(const lifecycle::start::Found& step) {
  if (options_.restore_from.empty()) {
    log_.info("founding a new cluster", {{"cluster", to_string(step.cluster)}});
  } else {
    PeerReport report = plan_.report({}, backups_.restorable);
    report.recovering = true;
    ports_->update(std::move(report), "restoring from " + options_.restore_from);
    if (auto restored = bootstrap_from_backup(options_, step, log_); !restored)
      return retry_later("cannot restore from " + options_.restore_from + ": " + restored.error().context);
  }
  options_.cluster = step.cluster;
  return FirstStart{incarnation_, step.membership};
}

ListedStart::Outcome ListedStart::execute(const lifecycle::start::Join& step) {
  return join_cluster(options_, step, incarnation_, log_);
}

ListedStart::Outcome ListedStart::execute(const lifecycle::start::RequestAdmission& step) {
  // The role is kept in case the removal succeeds and the addition does not.
  if (!options_.standby && !options_.replica) {
    options_.replica = step.replica;
    options_.standby = step.standby && !step.replica;
  }
  if (!reason_.starts_with(lifecycle::not_admitted))  // the last failure says more than the next attempt
    announce("requesting cluster " + to_string(step.cluster) +
             (step.replace ? " to replace the lost data directory of " : " to add ") + options_.name);
  const auto done = request_admission(step);
  if (done) {
    std::this_thread::sleep_for(round_pause_min);
    return std::nullopt;
  }
  const Errc code = done.error().code;
  const std::string reason = std::string(lifecycle::not_admitted) + done.error().message();
  if (code == Errc::membership_busy || code == Errc::not_leader || code == Errc::no_leader || code == Errc::unknown_outcome) {
    announce("the cluster cannot admit this member yet: " + done.error().message());
    std::this_thread::sleep_for(round_pause_max);
    return std::nullopt;
  }
  const std::string by_hand = step.replace ? "replace " + options_.name : "add " + options_.name + "=" + options_.advertise_peer;
  return retry_later(reason + "; " +
                     (code == Errc::unauthenticated || code == Errc::permission_denied
                          ? "set --join-user and --join-password-file to a user with the root role"
                          : "check --advertise-client, --cert-file and --trusted-ca-file") +
                     ", or run `conclavectl member " + by_hand + "`");
}

Result<void> ListedStart::request_admission(const lifecycle::start::RequestAdmission& step) {
  auto client = join_client(options_, step.endpoints);
  if (!client) return fail(client.error());
  const auto status = client->status({admission_status_timeout});  // from here on the client stays with the cluster that answered
  if (!status) return fail(status.error());
  if (status->cluster != step.cluster)
    return fail(Errc::wrong_cluster, "the client address of " + status->name + " belongs to another cluster, " +
                                         to_string(status->cluster) + "; check the members' --advertise-client");
  if (step.replace) {
    if (auto removed = client->member_remove(options_.name); !removed) return removed;
  }
  return add_self(*client, options_);
}

}  // namespace

Result<FirstStart> start_as_listed(Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  const auto incarnation = storage::reserve_incarnation(options.data_dir);
  if (!incarnation) return fail(incarnation.error());
  // The data that this directory is about to get is not what the operator meant to recover from.
  if (!options.recovery_id.empty()) {
    if (options.recover_from.name == options.name) log.warning("--recover-from is not used: this member has no data");
    if (auto marked = storage::mark_recovery_used(options.data_dir, options.recovery_id); !marked) return fail(marked.error());
  }
  return ListedStart(options, *incarnation, doctor, log).run(metrics_port);
}

}  // namespace conclave::app
