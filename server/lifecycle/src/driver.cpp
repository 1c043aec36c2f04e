#include "conclave/lifecycle/driver.hpp"
#include <pthread.h>
#include <random>
#include <thread>
#include <tuple>
#include <utility>
#include "conclave/storage/damage.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"
#include "data_directory.hpp"
#include "engine_link.hpp"
#include "new_timeline.hpp"
#include "other_members.hpp"
#include "waiting_ports.hpp"

namespace conclave::lifecycle {
namespace {

/// Carries out the actions of a Lifecycle, and decides nothing.
class Driver {
 public:
  Driver(const Options& options, Program& program, LogSink& log)
      : options_(options),
        program_(program),
        log_(log),
        lifecycle_(config_of(options), log),
        surveyor_(options, log),
        doctor_(options, program, lifecycle_, surveyor_, log) {}

  action::Exit run();

 private:
  [[nodiscard]] Action next(const Event& event) {
    return lifecycle_.with([&](Lifecycle& lifecycle) { return lifecycle.next(event, transport::Transport::clock()); });
  }
  [[nodiscard]] Event carry_out(const Action& action) {
    return std::visit([this]<class Request>(const Request& request) -> Event { return Done<Request>{this->execute(request)}; },
                      action);
  }
  [[nodiscard]] Identity self() { return lifecycle_.with(&Lifecycle::identity); }
  [[nodiscard]] Result<void> update_ports();
  [[nodiscard]] Result<std::unique_ptr<RunningMember>> open_directory(const raft::Membership& bootstrap);
  [[nodiscard]] Action serve(Action action);

  action::Pause::Outcome execute(const action::Pause& request) {
    engine_ ? engine_->pause(request.span) : std::this_thread::sleep_for(request.span);
    return {};
  }
  action::Inspect::Outcome execute(const action::Inspect&) {
    survivor_.reset();
    return inspect(options_, log_);
  }
  action::ReserveIncarnation::Outcome execute(const action::ReserveIncarnation& request) const {
    if (request.is_empty) return storage::reserve_incarnation(options_.data_dir);
    std::random_device device;
    return Incarnation(std::uniform_int_distribution<std::uint64_t>(1)(device));
  }
  action::UseRecoveryId::Outcome execute(const action::UseRecoveryId&) const {
    return storage::mark_recovery_used(options_.data_dir, config_of(options_).recovery_id);
  }
  action::Remember::Outcome execute(const action::Remember& request) const {
    return storage::write_rival_note(options_.data_dir, request.rival_note);
  }
  action::RecordPeers::Outcome execute(const action::RecordPeers& request) const {
    return storage::write_peers_note(options_.data_dir, request.peers_note);
  }
  action::Load::Outcome execute(const action::Load&) {
    Identity owner = self();
    owner.incarnation = {};
    auto member = program_.open(owner, {});
    if (!member) return fail(member.error());
    loaded_ = std::move(*member);
    return loaded_->contents();
  }
  action::ReadData::Outcome execute(const action::ReadData& request) {
    loaded_.reset();
    auto survivor = read_closed_directory(options_, options_.data_dir, log_);
    if (!survivor && survivor.error().code == Errc::invalid_argument) return std::nullopt;
    if (!survivor) return fail(survivor.error());
    OwnView view = view_of(self(), *survivor);
    if (request.for_recovery) survivor_ = std::move(*survivor);
    return view;
  }
  action::InspectDamage::Outcome execute(const action::InspectDamage&) const {
    const std::string& directory = options_.data_dir;
    if (!storage::looks_like_data_directory(directory)) return std::nullopt;
    return DamagedDirectory{
        {}, {}, storage::ScrubRecord::read(directory).rejoins.size(), engine_ || storage::has_room_for_second_copy(directory)};
  }
  action::GiveUp::Outcome execute(const action::GiveUp& request) { return give_up(options_, request); }
  action::Probe::Outcome execute(const action::Probe& request) { return probe(options_, self(), request); }
  action::Discover::Outcome execute(const action::Discover&) { return discover(options_, log_); }
  action::ListMembers::Outcome execute(const action::ListMembers&) { return list_members(options_); }
  action::ChangeMembers::Outcome execute(const action::ChangeMembers& request) {
    return change_members(options_, self().name, request);
  }
  action::CheckBackup::Outcome execute(const action::CheckBackup& request) { return check_backups(options_, request); }
  action::FindSuccessors::Outcome execute(const action::FindSuccessors& request) {
    return find_successors(backup_of(options_, request.membership),
                           request.with_own_end ? request.membership.timeline.id : TimelineId());
  }
  action::TakeSurvey::Outcome execute(const action::TakeSurvey& request) { return surveyor_.run(request.view, request.keep); }
  action::Restore::Outcome execute(const action::Restore& request) {
    return bootstrap_from_backup(options_, request.cluster, log_);
  }
  action::Recover::Outcome execute(const action::Recover& request) {
    return recover(options_, request, std::exchange(survivor_, std::nullopt), log_);
  }
  action::Serve::Outcome execute(const action::Serve& request) {
    auto member = loaded_ ? std::move(loaded_) : open_directory(request.bootstrap);
    if (!member) return fail(member.error());
    if (auto started = (*member)->start(request.known_commit); !started) return fail(started.error());
    const Incarnation incarnation = (*member)->identity().incarnation;
    engine_.emplace(std::move(*member), options_, lifecycle_, doctor_);
    return incarnation;
  }
  action::Observe::Outcome execute(const action::Observe& request) { return engine_.value().observe(request); }
  action::Stop::Outcome execute(const action::Stop&) { return engine_.value().run(); }
  static action::Exit::Outcome execute(const action::Exit&) { return {}; }

  const Options& options_;
  Program& program_;
  LogSink& log_;
  SharedLifecycle lifecycle_;
  Surveyor surveyor_;
  Doctor doctor_;
  std::optional<restore::Survivor> survivor_;  // between ReadData and Recover
  std::unique_ptr<RunningMember> loaded_;      // between Load and Serve
  std::unique_ptr<WaitingPorts> ports_;
  std::optional<EngineLink> engine_;
};

action::Exit Driver::run() {
  Action action = next(Begin{});
  while (!std::holds_alternative<action::Exit>(action)) {
    if (const auto updated = update_ports(); !updated) {
      log_.error("cannot start", {{"why", updated.error().message()}});
      return {action::Exit::Kind::failed};
    }
    action = engine_ ? serve(std::move(action)) : next(carry_out(action));
  }
  return std::get<action::Exit>(action);
}

/// The engine's loop takes this thread, so the actions go on in another until the engine ends.
Action Driver::serve(Action action) {
  std::jthread beside([&] {
    ::pthread_setname_np(::pthread_self(), "lifecycle");
    while (!std::holds_alternative<action::Stop>(action)) {
      const Event event = carry_out(action);
      if (engine_->has_ended()) return;
      action = next(event);
    }
    if (const auto& why = std::get<action::Stop>(action).why) engine_->stop(*why);
  });
  const Event stopped = carry_out(action::Stop{});
  beside.join();
  action = next(stopped);
  if (!std::holds_alternative<action::Exit>(action)) program_.start_again();
  engine_.reset();
  return action;
}

/// Creating a directory takes seconds on a busy machine. The peer port responds meanwhile, so that the doctor does not take the
/// member for stopped.
Result<std::unique_ptr<RunningMember>> Driver::open_directory(const raft::Membership& bootstrap) {
  OwnView view{
      self(),
      {.state = MemberState::closed, .obstacle = "it is starting", .waits_for = "opening its data directory", .starting = true}};
  view.self.incarnation = unknown_incarnation;
  transport::Config links = inquiry_settings(options_, view.self);
  links.listen_client.clear();
  // If it cannot be opened, RunningMember::start() says why.
  const auto peer_port = WaitingPorts::open(links, std::nullopt, view, lifecycle_, doctor_, log_);
  return program_.open(self(), bootstrap);
}

Result<void> Driver::update_ports() {
  const std::optional<OwnView> view = lifecycle_.with(&Lifecycle::waiting);
  const auto settings_in = [](const OwnView& own) { return std::tuple(own.self.incarnation, own.self.token, own.report.starting); };
  if (ports_ && (!view || settings_in(*view) != settings_in(ports_->view()))) ports_.reset();
  if (!view) return {};
  const bool is_news = !ports_ || ports_->view().report.waits_for != view->report.waits_for;
  if (!ports_) {
    // HTTP clients know that a refused connection has sent nothing, so an ordinary start opens their port only for the doctor's
    // sake.
    const bool opens_http = !view->report.starting || options_.listen_client.empty();
    auto opened = WaitingPorts::open(inquiry_settings(options_, view->self), opens_http ? program_.http_port() : std::nullopt,
                                     *view, lifecycle_, doctor_, log_);
    // Load or Serve names the real cause, such as another process that has the directory.
    if (!opened) return view->report.starting ? Result<void>() : fail(opened.error());
    ports_ = std::move(*opened);
  }
  ports_->update(*view);
  if (is_news && !view->report.starting) program_.show_waiting(view->report.waits_for, lifecycle_.with(&Lifecycle::has_announced));
  return {};
}

}  // namespace

action::Exit run_member(const Options& options, Program& program, LogSink& log) { return Driver(options, program, log).run(); }

}  // namespace conclave::lifecycle
