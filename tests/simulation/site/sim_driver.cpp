#include "site/sim_driver.hpp"
#include <algorithm>
#include "conclave/restore/recovery.hpp"
#include "site/history_rules.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {
namespace {

constexpr Duration file_operation_max = milliseconds(10);
constexpr Duration directory_operation_max = milliseconds(300);

Unexpected damaged_data() { return fail(Errc::corruption, "a checksum does not match"); }

}  // namespace

SimDriver::SimDriver(Site& site, ListedMachine& machine)
    : site_(site), machine_(machine), client_endpoint_(machine.endpoint()), prng_(site.world.stream(8200 + machine.endpoint())) {
  client::SessionOptions options;
  options.endpoints = {machine.config().client_address};
  site.clients[client_endpoint_] = std::make_unique<SimClient>(site, client_endpoint_, options, 0);
  client().stop();
}

void SimDriver::write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) {
  last_words_ = event;
  for (const LogField& field : fields)
    if (const auto* text = std::get_if<std::string>(&field.value)) last_words_ += " | " + *text;
  machine_.note("logs: " + last_words_);
  site_.report.refusals += event.starts_with("recovery refused") ? 1U : 0U;
}

void SimDriver::begin() {
  restore_from_ = site_.restore_from;
  const StartOptions& options = machine_.volume().options;
  const bool discovers = options.mode == StartMode::discovery_url || options.mode == StartMode::discovery_srv;
  mode_ = options.mode;
  config_ = {.start = rules_of(options.mode),
             .name = machine_.listed().name,
             .token = site_token,
             .peer_address = machine_.listed().peer_address,
             .client_address = machine_.config().client_address,
             .members = options.mode == StartMode::members || discovers ? machine_.members() : options.list,
             .restore_from = restore_from_ ? "snapshot" : "",
             .recovery_id = options.force_new_cluster ? lifecycle::forced_recovery_id : "",
             .recover_after = site_.recover_after,
             .election_timeout = machine_.config().election_timeout};
  LogSink& log = *this;
  lifecycle_.emplace(config_, log);
  next(lifecycle::Begin{});
}

void SimDriver::end() {
  if (std::exchange(in_step_, false)) ++site_.report.interrupted_starts;
  lifecycle_.reset();
  ordered_away_ = {};
  has_command_ = false;
  saw_successor_of_ = nullptr;
  client().stop();
}

void SimDriver::take(const lifecycle::Order& order) {
  ordered_away_ = order.given_up;
  has_command_ = true;
  lifecycle_->take(order);
}

void SimDriver::next(const lifecycle::Event& event) {
  ++actions_;
  in_step_ = false;
  std::visit([this](const auto& request) { this->execute(request); }, lifecycle_->next(event, site_.world.now()));
}

template <class Request>
void SimDriver::finish(Duration longest, std::function<typename Request::Outcome()> outcome) {
  machine_.after(prng_.between(Duration(0), longest), "action", [this, action = actions_, outcome = std::move(outcome)] {
    if (action == actions_) next(lifecycle::Done<Request>{outcome()});
  });
}

void SimDriver::begin_step() {
  in_step_ = true;
  site_.on_step(machine_);
}

void SimDriver::execute(const action::Pause& request) {
  machine_.after(request.span, "pause", [this, number = actions_] {
    if (number == actions_) next(lifecycle::Done<action::Pause>{});
  });
}

void SimDriver::execute(const action::Inspect&) {
  finish<action::Inspect>(file_operation_max, [this] {
    Volume& volume = machine_.volume();
    if (config_.recovery_id.empty()) volume.is_force_used = false;
    action::Inspect::Contents contents{
        .set_aside = volume.summary, .is_recovery_id_used = volume.is_force_used, .peers_note = volume.peers_note};
    if (const DataDirectory* data = machine_.directory()) {
      contents.owner = {config_.name, site_token, data->cluster, data->member};
      contents.rival_note = data->rival_note;
    }
    return contents;
  });
}

void SimDriver::execute(const action::ReserveIncarnation& request) {
  finish<action::ReserveIncarnation>(file_operation_max, [this, request] {
    return request.is_empty ? machine_.reserve_incarnation() : Incarnation(prng_.next() | 1U);
  });
}

void SimDriver::execute(const action::Remember& request) {
  finish<action::Remember>(file_operation_max, [this, request] {
    DataDirectory& data = *machine_.directory();
    PeerReport report{.copies = {{.history = {{data.cluster}}}}};
    lifecycle_->complete(report);
    const StateCopy& own = report.copies.front();
    data.knows_replaced = data.knows_replaced || (!own.successor_revision.is_zero() && !own.successor_is_unconfirmed);
    data.rival_note = request.rival_note;
    site_.report.contests += request.rival_note.empty() ? 0U : 1U;
    return Result<void>();
  });
}

void SimDriver::execute(const action::UseRecoveryId&) {
  finish<action::UseRecoveryId>(file_operation_max, [this] {
    machine_.volume().is_force_used = true;
    return Result<void>();
  });
}

void SimDriver::execute(const action::RecordPeers& request) {
  finish<action::RecordPeers>(file_operation_max, [this, request] {
    machine_.volume().peers_note = request.peers_note;
    return Result<void>();
  });
}

void SimDriver::execute(const action::Load&) {
  finish<action::Load>(prng_.chance(1, 4) ? directory_operation_max : file_operation_max, [this]() -> action::Load::Outcome {
    if (machine_.directory()->damaged) return damaged_data();
    return action::Load::Contents{machine_.directory()->newest_membership(), machine_.directory()->incarnation,
                                  machine_.directory()->storage->log_disk().image().last().term};
  });
}

void SimDriver::execute(const action::Discover&) {
  finish<action::Discover>(seconds(1),
                           [this] { return lifecycle::Identity{config_.name, site_token, machine_.volume().options.list}; });
}

void SimDriver::execute(const action::ReadData&) {
  finish<action::ReadData>(directory_operation_max, [this]() -> action::ReadData::Outcome {
    if (machine_.directory()->damaged) return damaged_data();
    const restore::Survivor data = read_state(*machine_.directory(), site_.batches).data;
    lifecycle::OwnView view{lifecycle_->identity(), restore::report_of(data), data.membership};
    view.self.incarnation = machine_.directory()->incarnation;
    return view;
  });
}

void SimDriver::execute(const action::InspectDamage&) {
  finish<action::InspectDamage>(file_operation_max, [] { return lifecycle::DamagedDirectory{}; });
}

void SimDriver::execute(const action::GiveUp& request) {
  ++site_.report.given_up_by_mode[mode_];
  if (!request.copy) {
    ++site_.report.repairs;
  } else if (request.copy->history.cluster == ordered_away_) {
    ++site_.report.evictions;
  } else if (request.keeps_files && !request.copy->history.timeline.is_zero() && !machine_.directory()->is_clone) {
    check_yield(site_, machine_);
    ++site_.report.yields;
  }
  begin_step();
  finish<action::GiveUp>(directory_operation_max, [this, request] {
    machine_.give_up(request.keeps_files, request.copy);
    return Result<void>();
  });
}

void SimDriver::execute(const action::CheckBackup& request) {
  finish<action::CheckBackup>(file_operation_max, [this, request] {
    const bool may_hold_cluster =
        machine_.has_backup() && (machine_.reaches_backup ? !site_.backup->timelines().empty() : request.needs_answer);
    return action::CheckBackup::Outcome{may_hold_cluster ? "the location may hold the backup of a cluster" : ""};
  });
}

void SimDriver::execute(const action::FindSuccessors&) {
  finish<action::FindSuccessors>(file_operation_max, [this] { return list_backup().stored; });
}

/// A late answer can still lead a member into a cluster that is gone. Such a directory is younger than the last probe.
void SimDriver::check_founding() const {
  if (site_.own_oracle) return;
  for (const auto& other : site_.machines) {
    require(other->directory() == nullptr || other->changed() >= probed_,
            [&] { return config_.name + " founds a cluster although " + other->listed().name + " has data"; });
  }
}

void SimDriver::execute(const action::Restore& request) {
  check_founding();
  begin_step();
  finish<action::Restore>(seconds(1), [this, request] {
    ++site_.report.listed_restores;
    machine_.restore(restore::plan_restore(restore_from_->data.state, site_token, config_.members, request.cluster.cluster,
                                           request.cluster.membership)
                         .value(),
                     *restore_from_);
    return Result<void>();
  });
}

void SimDriver::execute(const action::Recover& request) {
  const StateCopy::Kind kind = request.source.kind;
  const SimBackup::Timeline* stored =
      kind == StateCopy::Kind::backup ? site_.backup->find(request.source.history.cluster) : nullptr;
  if (kind == StateCopy::Kind::backup && stored == nullptr)
    return finish<action::Recover>({}, [] { return "the backup has changed"; });
  const SavedState source =
      stored != nullptr
          ? stored->saved
          : read_state(kind == StateCopy::Kind::member ? *machine_.directory() : *machine_.volume().set_aside, site_.batches);
  const restore::NewCluster cluster = restore::plan_recovery(source.data.state, request.succession, machine_.wall_clock()).value();
  const bool is_unattended = !request.succession.loss.empty();
  const bool is_forced = !is_unattended && !has_command_;
  require(!is_forced || (!config_.recovery_id.empty() && !machine_.volume().is_force_used),
          [&] { return config_.name + " recovers the cluster without an order, or for an option that has acted before"; });
  check_recovery(site_, machine_, findings_, source, is_unattended, cluster.state.meta.revision);
  for (const StateCopy& later : request.revoked) site_.backup->revoke(later.history.cluster);
  begin_step();
  finish<action::Recover>(directory_operation_max, [=, this] {
    ++(kind == StateCopy::Kind::backup ? site_.report.from_backups : site_.report.from_members);
    site_.report.unattended += is_unattended ? 1U : 0U;
    site_.report.forced += is_forced ? 1U : 0U;
    machine_.volume().is_force_used = !config_.recovery_id.empty();
    if (machine_.directory() != nullptr) machine_.give_up(true, request.view.report.copies.at(0));
    // A first recovery has no margins of others to add.
    const bool is_first =
        std::max(request.succession.highest_seen, source.data.state.meta.revision).value() < evidence::revision_margin;
    machine_.restore(cluster, source).life->follows_true_time = is_first && machine_.clock_error == Duration(0);
    return std::string();
  });
}

void SimDriver::create_directory(const action::Serve& request) {
  const lifecycle::Identity& self = lifecycle_->identity();
  // Of two histories with one cluster id the directory may get the wrong one here; ListedMachine::receive corrects that.
  ClusterLife* const life = lives_.contains(self.cluster) ? lives_.at(self.cluster) : site_.oracle.find(self.cluster);
  // Where a founder can lose its disk, an id says nothing about the history.
  const bool founds = life == nullptr || site_.own_oracle;
  site_.report.foundings += founds ? 1U : 0U;
  DataDirectory& data = machine_.create(self.cluster, founds ? site_.oracle.begin(nullptr) : *life, request.bootstrap);
  data.member = self.id();
  const auto knows_it = [&](const peering::PeerAnswer& peer) {
    return (peer.report ? peer.report->known_incarnation : Incarnation()) == self.incarnation;
  };
  data.rejoining = !founds && std::ranges::none_of(answers_, knows_it);
}

void SimDriver::execute(const action::Serve& request) {
  const DataDirectory* data = machine_.directory();
  require(data == nullptr || !(data->knows_replaced || data == saw_successor_of_),
          [&] { return config_.name + " serves a timeline that it knows to be replaced"; });
  if (data == nullptr && site_.oracle.find(lifecycle_->identity().cluster) == nullptr) check_founding();
  if (data == nullptr) begin_step();
  finish<action::Serve>(data == nullptr ? directory_operation_max : file_operation_max,
                        [this, request]() -> action::Serve::Outcome {
                          if (machine_.directory() == nullptr) create_directory(request);
                          if (machine_.directory()->damaged) return damaged_data();
                          machine_.run_engine(lifecycle_->identity().let_in_at, request.known_commit);
                          return machine_.incarnation();
                        });
}

void SimDriver::execute(const action::Observe& request) {
  machine_.deliver(engine::RivalCluster{request.has_rival});
  finish<action::Observe>(milliseconds(1), [this] {
    if (machine_.engine()->core().leader()) failures_ = 0;
    return action::Observe::Outcome{evidence::view_of(lifecycle_->identity(), *machine_.engine()), machine_.peers().traffic()};
  });
}

void SimDriver::execute(const action::Stop& request) { stop_engine(request.why.value()); }

void SimDriver::stop_engine(const Error& why, std::optional<peering::Disowned> how) {
  machine_.while_serving(prng_.between(Duration(0), file_operation_max), "engine ends", [this, why, how] {
    const lifecycle::OwnView view = evidence::view_of(lifecycle_->identity(), *machine_.engine());
    machine_.close_engine();
    next(lifecycle::Done<action::Stop>{{why, false, how, view}});
  });
}

/// The service manager starts the process again.
void SimDriver::execute(const action::Exit& request) {
  const bool has_failed = request.kind == action::Exit::Kind::failed;
  failures_ = has_failed ? failures_ + 1 : 0;
  machine_.after(Duration(0), "exit", [this, has_failed] {
    machine_.crash();
    machine_.after(has_failed ? prng_.between(milliseconds(100), seconds(2)) : Duration(0), "start again",
                   [this] { machine_.boot(); });
  });
}

}  // namespace conclave::sim
