#include "rejoin.hpp"

#include <pthread.h>

#include <algorithm>
#include <asio/post.hpp>
#include <utility>

#include "bootstrap.hpp"
#include "conclave/app/identity.hpp"
#include "conclave/engine/declaration.hpp"
#include "conclave/lifecycle_core/damage_plan.hpp"
#include "conclave/raft/log_loss.hpp"
#include "conclave/raft/membership_change.hpp"
#include "conclave/storage/damage.hpp"
#include "conclave/storage/replacement.hpp"
#include "settings.hpp"
#include "waiting_ports.hpp"

namespace conclave::app {
namespace {

namespace rejoin = lifecycle::rejoin;

Result<std::vector<peering::PeerAnswer>> probe_for_leader(const Options& options, const lifecycle::OwnDirectory& own,
                                                          const std::vector<peering::PeerAnswer>& previous) {
  return transport::probe_peers(inquiry_settings(options, own.incarnation),
                                other_members(options, lifecycle::peers_to_ask(own, known_members(options), previous)),
                                probe_timeout);
}

/// What the doctor has ordered. A recovery begins with the next start.
std::optional<rejoin::Step> ordered_step(Doctor& doctor) {
  const auto order = doctor.order();
  if (!order) return std::nullopt;
  if (order->kind == Doctor::Order::Kind::recover) return rejoin::Resume{};
  doctor.finish({});
  return rejoin::SetAside{order->reason};
}

Result<void> set_aside(const Options& options, const std::string& reason, const std::vector<StateCopy>& copies, LogSink& log) {
  log.warning("setting the data aside to join again", {{"why", reason}, {"to", options.data_dir + "/" + storage::set_aside_name}});
  if (auto moved = storage::set_data_aside(options.data_dir); !moved) return moved;
  if (!copies.empty()) static_cast<void>(set_aside_copy(options, log, copies.front()));
  return {};
}

Result<rejoin::Step> await_verdict(const Options& options, const Exclusion& exclusion, MetricsPort* metrics_port, Doctor& doctor,
                                   LogSink& log) {
  lifecycle::OwnDirectory own = exclusion.own;
  own.has_leader = false;
  OwnView view = exclusion.view;
  PeerReport report = report_with_data(own.cluster);
  report.voters = view.report.voters;
  report.copies = view.report.copies;
  for (StateCopy& copy : report.copies) copy.open = copy.serves = false;
  view.report = report;
  view.status.reset();
  const auto ports = WaitingPorts::open(std::move(view), metrics_port, doctor, log);
  if (!ports) return fail(ports.error());
  for (std::vector<peering::PeerAnswer> answers;;) {
    if (auto ordered = ordered_step(doctor)) return std::move(*ordered);
    auto probed = probe_for_leader(options, own, answers);
    if (!probed) return fail(probed.error());
    answers = std::move(*probed);
    rejoin::Step step = lifecycle::judge_directory(own, answers);
    const auto* wait = std::get_if<rejoin::Wait>(&step);
    if (wait != nullptr) (*ports)->announce(report, wait->reason);
    // Also before a restart, since a peer that lags may reject the member again.
    if (wait != nullptr || std::holds_alternative<rejoin::Resume>(step)) std::this_thread::sleep_for(options.election_timeout);
    if (wait == nullptr) return step;
  }
}

}  // namespace

lifecycle::OwnDirectory own_directory(const Options& options, Incarnation incarnation, const engine::Engine& engine) {
  const raft::Core& core = engine.core();
  lifecycle::OwnDirectory own{options.name, own_id(options), incarnation, cluster_id(options), engine.timeline().id, core.term()};
  own.membership_index = std::max(core.membership_index(), options.let_in_at);
  own.has_declaration = engine::has_declaration(core.membership().settings);
  for (const raft::Member& member : core.membership().members) {
    own.members.push_back({member.name, member.peer_address});
    if (raft::is_voter(core.membership(), member.id)) own.voters.push_back(member.name);
  }
  own.revision = engine.revision_with_log();
  own.has_leader = core.leader().has_value();
  return own;
}

Result<bool> await_rejoin(const Options& options, const Exclusion& exclusion, MetricsPort* metrics_port, Doctor& doctor,
                          LogSink& log) {
  const auto step =
      exclusion.verdict ? Result<rejoin::Step>(*exclusion.verdict) : await_verdict(options, exclusion, metrics_port, doctor, log);
  if (!step) return fail(step.error());
  const auto start_again = [] { return true; };
  if (const auto* discard = std::get_if<rejoin::Discard>(&*step)) {
    log.warning("discarding the data to join again", {{"why", discard->reason}, {"data", options.data_dir}});
    return storage::discard_data(options.data_dir).map(start_again);
  }
  if (const auto* aside = std::get_if<rejoin::SetAside>(&*step))
    return set_aside(options, aside->reason, exclusion.view.report.copies, log).map(start_again);
  return std::holds_alternative<rejoin::Resume>(*step);
}

Result<void> set_aside_if_replaced(const Options& options, LogSink& log) {
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner) return fail(owner.error());
  if (options.mode != StartMode::members || !*owner || (*owner)->name != options.name) return {};
  Options asking = options;
  if (!options.token_given) asking.cluster_token = (*owner)->cluster_token;
  const lifecycle::OwnDirectory own{options.name, (*owner)->member, Incarnation(), (*owner)->cluster};
  const auto answers = probe_for_leader(asking, own, {});
  if (!answers) return {};  // the start reports the certificate error
  auto step = lifecycle::judge_succession(own, *answers);
  if (!step || !std::holds_alternative<rejoin::SetAside>(*step)) return {};
  return set_aside(options, std::get<rejoin::SetAside>(*step).reason, {}, log);
}

ExclusionWatch::ExclusionWatch(Watched member, std::function<void(Exclusion)> excluded)
    : member_(member), excluded_(std::move(excluded)), thread_([this] { run(); }) {}

ExclusionWatch::~ExclusionWatch() {
  {
    const std::scoped_lock lock(mutex_);
    *closed_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void ExclusionWatch::run() {
  ::pthread_setname_np(::pthread_self(), "exclusion");
  for (std::vector<peering::PeerAnswer> answers;;) {
    asio::post(member_.transport.io(), [this, closed = closed_, answers] {
      if (!*closed) judge(answers);
    });
    std::unique_lock lock(mutex_);
    if (wake_.wait_for(lock, member_.options.election_timeout, [this] { return closed_->load(); })) return;
    const auto targets = other_members(member_.options, std::exchange(targets_, {}));
    lock.unlock();
    answers.clear();
    if (targets.empty()) continue;
    // The transport reports certificate files that cannot be read.
    if (auto probed = transport::probe_peers(inquiry_settings(member_.options, member_.incarnation), targets, probe_timeout))
      answers = std::move(*probed);
  }
}

/// Judges by what the member knows now, which may be more than when the probes were sent.
void ExclusionWatch::judge(const std::vector<peering::PeerAnswer>& answers) {
  const lifecycle::OwnDirectory own = own_directory(member_.options, member_.incarnation, member_.engine);
  if (auto ordered = ordered_step(member_.doctor)) return excluded_({own, std::move(ordered)});
  auto replaced = lifecycle::judge_succession(own, answers);
  const auto* contest = replaced ? std::get_if<rejoin::Contest>(&*replaced) : nullptr;
  if (replaced && contest == nullptr)
    return excluded_({own, std::holds_alternative<rejoin::Wait>(*replaced) ? std::nullopt : std::move(replaced)});
  note_rival(contest);
  if (member_.options.recover_after != Duration(0))
    member_.doctor.observe(own.has_leader ? std::nullopt
                                          : std::optional(view_of(member_.options, member_.incarnation, member_.engine)));
  if (const auto loss = raft::log_loss(member_.engine.core()); loss && loss->replaceable)
    return excluded_({own, rejoin::SetAside{"this member lacks log entries that it had acknowledged"}});
  std::vector<InitialMember> targets = unheard_members();
  if (!member_.engine.core().leader()) {
    rejoin::Step step = lifecycle::judge_directory(own, answers);
    if (std::holds_alternative<rejoin::Discard>(step) || std::holds_alternative<rejoin::SetAside>(step))
      return excluded_({own, std::move(step)});
    targets = lifecycle::peers_to_ask(own, known_members(member_.options), answers);
  }
  if (const engine::ScrubStatus& scrub = member_.engine.scrub(); scrub.needs_rejoin) {
    const lifecycle::DamagedDirectory damaged{own.name, own.cluster,
                                              storage::ScrubRecord::read(member_.options.data_dir).rejoins.size()};
    // Only by answers to probes that were sent while its own reports showed the damage.
    if (std::exchange(shows_damage_, true) && std::holds_alternative<rejoin::SetAside>(lifecycle::judge_damage(damaged, answers)))
      return excluded_({.own = own, .damage = scrub.problem.substr(0, scrub.problem.rfind(';'))});
    targets = lifecycle::peers_to_ask(own, known_members(member_.options), answers);
  } else {
    shows_damage_ = false;
  }
  const std::scoped_lock lock(mutex_);
  targets_ = std::move(targets);
}

void ExclusionWatch::note_rival(const rejoin::Contest* contest) {
  if (std::exchange(has_rival_, contest != nullptr) == (contest != nullptr)) return;
  if (contest != nullptr) member_.log.error("another cluster claims to replace this one", {{"why", contest->reason}});
  member_.transport.post(engine::RivalCluster{has_rival_});
}

std::vector<InitialMember> ExclusionWatch::unheard_members() {
  constexpr Duration silence_max = seconds(3);  // connected peers exchange pings
  const Instant now = transport::Transport::clock();
  const auto& counters = member_.transport.counters().peers;
  for (const raft::Member& member : member_.engine.core().membership().members) {
    const auto peer = counters.find(member.id);
    if (peer == counters.end()) continue;
    Traffic& traffic = traffic_[member.name];
    if (traffic.bytes != peer->second.bytes_in) traffic = {peer->second.bytes_in, now};
  }
  std::vector<InitialMember> unheard = known_members(member_.options);
  std::erase_if(unheard, [&](const InitialMember& member) {
    const Traffic& traffic = traffic_[member.name];
    return traffic.bytes != 0 && now - traffic.changed < silence_max;
  });
  return unheard;
}

}  // namespace conclave::app
