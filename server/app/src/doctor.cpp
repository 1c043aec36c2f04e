#include "doctor.hpp"

#include <openssl/crypto.h>
#include <pthread.h>

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/app/password_worker.hpp"
#include "conclave/archive/succession.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/credentials.hpp"
#include "conclave/raft/membership_change.hpp"

namespace conclave::app {
namespace {

using OperatorAction = protocol::OperatorRequest::Action;
using DiagnosedStep = lifecycle::Diagnosis::Step;

constexpr std::size_t operator_calls_max = 8;

bool is_password_in(const std::string& file, const std::string& password) {
  const std::string own = file.empty() ? "" : read_password(file).value_or("");
  return !own.empty() && own.size() == password.size() && CRYPTO_memcmp(own.data(), password.data(), own.size()) == 0;
}

/// No quorum can confirm a login, so the state at hand decides. The member's own credentials do as well, because their holder could
/// run a member anyway. `administrators` is nothing if no state is at hand.
Result<void> authorize(const transport::OperatorCall& call, const Options& options,
                       const std::optional<Administrators>& administrators) {
  const protocol::OperatorRequest& request = call.request;
  if (administrators && !administrators->access_control) return {};
  if (call.has_own_certificate) return {};
  if (request.user == mvcc::root_name && is_password_in(options.root_password_file, request.password)) return {};
  if (request.user == options.join_user && is_password_in(options.join_password_file, request.password)) return {};
  if (administrators) {
    const auto& verifiers = administrators->verifiers;
    if (verifiers.contains(call.certificate_name) && (request.user.empty() || request.user == call.certificate_name)) return {};
    const auto user = verifiers.find(request.user);
    if (!request.user.empty() && is_password_of(user == verifiers.end() ? "" : user->second, request.password)) return {};
  }
  return fail(Errc::permission_denied, options.name + " takes this request only from a user with the role root (--user and " +
                                           "--password-file, or --cert), or with its own certificate or password files" +
                                           (request.user.empty() ? "" : "; check the password too"));
}

nlohmann::json scrub_json(const engine::ScrubStatus& scrub) {
  const auto ended = std::chrono::floor<seconds>(backup::TimeOfDay(milliseconds(scrub.ended_millis)));
  return {{"ended", scrub.ended_millis == 0 ? nlohmann::json() : nlohmann::json(backup::text_of_time(ended))},
          {"read_bytes", scrub.read_bytes},
          {"mended", scrub.mended},
          {"damaged", scrub.damaged},
          {"problem", scrub.problem},
          {"needs_rejoin", scrub.needs_rejoin}};
}

/// Who is root in set-aside data is known only after reading it.
std::optional<Administrators> administrators_of_source(const OwnView& view, const Surveyor::Findings& findings, LogSink& log) {
  if (findings.administrators) return findings.administrators;
  if (view.administrators || !findings.diagnosis.newest || findings.diagnosis.newest->kind != StateCopy::Kind::set_aside)
    return view.administrators;
  const auto survivor = restore::open_survivor(std::filesystem::path(view.options.data_dir) / "set-aside", log);
  return survivor ? view_of(view.options, view.incarnation, *survivor).administrators : std::nullopt;
}

/// Before a member gives up its history for `kept`: one of the two has told the backup that it replaces the other, and both may
/// have written there since. If that cannot be settled, the leader's alarm backup-behind names the files.
void settle_succession(const OwnView& view, const StateCopy& kept, LogSink& log) {
  const uploader::Plan plan = backup_of(view);
  for (const StateCopy& own : view.report.copies) {
    if (plan.to.empty() || own.kind != StateCopy::Kind::member || own.timeline.is_zero() || kept.timeline.is_zero()) continue;
    Result<void> settled;
    if (own.parent == kept.timeline) settled = archive::revoke_succession(plan.to, plan.endpoint, {own.cluster, own.timeline});
    if (kept.parent == own.timeline) settled = archive::confirm_succession(plan.to, plan.endpoint, kept.timeline);
    if (!settled)
      log.warning("backup", {{"warning", "it may still lead a restore to this member's history: " + settled.error().context}});
  }
}

}  // namespace

Doctor::Doctor(LogSink& log) : log_(log), surveyor_(log), thread_([this] { run(); }) {}

Doctor::~Doctor() {
  {
    const std::scoped_lock lock(mutex_);
    closing_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void Doctor::complete(PeerReport& report) const {
  const std::scoped_lock lock(mutex_);
  report.client_address = client_address_;
  if (set_aside_) report.copies.push_back(*set_aside_);
  report.recovering = report.recovering || (order_ && order_->kind == Order::Kind::recover);
  if (report.recovering && report.empty && report.obstacle.empty()) report.obstacle = "it is recovering the cluster";
}

void Doctor::prepare(const Options& options, std::optional<StateCopy> set_aside) {
  const std::scoped_lock lock(mutex_);
  client_address_ = options.advertise_client;
  set_aside_ = std::move(set_aside);
}

void Doctor::take(transport::OperatorCall call, OwnView view, std::function<void(engine::Event)> post) {
  complete(view.report);
  if (call.request.action == OperatorAction::describe)
    return call.reply.set_value(protocol::OperatorReply{{}, std::move(view.report)});
  const std::scoped_lock lock(mutex_);
  if (tasks_.size() >= operator_calls_max)
    return call.reply.set_value(fail(Errc::overloaded, "too many requests of operators are waiting; retry later"));
  post_ = std::move(post);
  tasks_.push_back({std::move(call), std::move(view)});
  changed_.notify_one();
}

void Doctor::withdraw() {
  const std::scoped_lock lock(mutex_);
  post_ = nullptr;
  observed_.reset();
  certain_since_.reset();
}

void Doctor::observe(std::optional<OwnView> view) {
  if (view) complete(view->report);
  const std::scoped_lock lock(mutex_);
  if (!view) certain_since_.reset();
  observed_ = std::move(view);
  changed_.notify_one();
}

std::optional<Doctor::Order> Doctor::order() const {
  const std::scoped_lock lock(mutex_);
  return order_;
}

void Doctor::begin(Order order) {
  const std::scoped_lock lock(mutex_);
  order_ = std::move(order);
  refusal_.clear();
}

void Doctor::finish(std::string refusal) {
  const std::scoped_lock lock(mutex_);
  order_.reset();
  certain_since_.reset();
  refusal_ = std::move(refusal);
}

void Doctor::run() {
  ::pthread_setname_np(::pthread_self(), "doctor");
  std::unique_lock lock(mutex_);
  for (Instant next_check{}; !closing_;) {
    if (!tasks_.empty()) {
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      lock.unlock();
      task.call.reply.set_value(answer(task).map([](std::string json) { return protocol::OperatorReply{std::move(json)}; }));
      lock.lock();
    } else if (observed_ && !order_ && transport::Transport::clock() >= next_check) {
      const OwnView view = *std::exchange(observed_, std::nullopt);
      lock.unlock();
      check_deadline(view);
      // Each check lists the backup.
      next_check = transport::Transport::clock() + std::min<Duration>(view.options.recover_after / 4, seconds(5));
      lock.lock();
    } else {
      changed_.wait(lock);
    }
  }
}

Result<std::string> Doctor::answer(const Task& task) {
  const OwnView& view = task.view;
  const OperatorAction action = task.call.request.action;
  if (action == OperatorAction::recover) return accept_plan(task);
  // A member without data tells every client why it waits, and status gives the rest.
  if (view.administrators) {
    if (auto may = authorize(task.call, view.options, view.administrators); !may) return fail(may.error());
  }
  if (action == OperatorAction::diagnose) {
    const auto findings = surveyor_.run(view);
    if (!findings) return fail(findings.error());
    const std::scoped_lock lock(mutex_);
    return diagnosis_json(view, *findings, refusal_);
  }
  if (!view.status) return fail(Errc::no_leader, view.options.name + " is waiting to start: " + view.report.waits_for);
  if (action == OperatorAction::scrub) return follow_scrub(task);
  if (action == OperatorAction::rehearse)
    return nlohmann::json{{"problems", rehearse(view)}, {"scrub", scrub_json(view.scrub)}}.dump(
        -1, ' ', false, nlohmann::json::error_handler_t::replace);
  const std::scoped_lock lock(mutex_);
  if (!view.report.leads || !post_) return fail(Errc::not_leader, view.options.name + " no longer leads; retry");
  post_(engine::LossAcknowledged{});
  return "{}";
}

Result<std::string> Doctor::follow_scrub(const Task& task) {
  const OwnView& view = task.view;
  const std::string& plan = task.call.request.plan;
  const std::int64_t now = backup::time_now().time_since_epoch().count();
  std::int64_t since = now;
  std::from_chars(plan.data(), plan.data() + plan.size(), since);
  // A member that has rejoined is whole only when it has its data and its vote back.
  const bool rejoined = view.scrub.rejoined_millis >= since;
  const auto own = std::ranges::find(view.membership.members, view.incarnation, &raft::Member::incarnation);
  const bool joins =
      rejoined && (own == view.membership.members.end() || view.status->step.starts_with(view.options.name + " is joining") ||
                   (!own->standby && !own->replica && !raft::is_voter(view.membership, own->id)));
  nlohmann::json status = scrub_json(view.scrub);
  status.update({{"since", since},
                 {"done", !joins && view.scrub.began_millis >= since},
                 {"rejoined", rejoined},
                 {"waits_for", joins ? "it is rejoining" : ""}});
  const std::scoped_lock lock(mutex_);
  if (post_ && !joins) post_(engine::ScrubAsked{std::min(since, now)});
  return status.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

Result<std::string> Doctor::accept_plan(const Task& task) {
  const OwnView& view = task.view;
  const Options& options = view.options;
  const auto findings = surveyor_.run(view);
  if (!findings) return fail(findings.error());
  const lifecycle::Diagnosis& diagnosis = findings->diagnosis;
  const bool is_target = std::ranges::count(diagnosis.targets, options.name) != 0;
  const bool is_asked = diagnosis.step == DiagnosedStep::recover || diagnosis.step == DiagnosedStep::evict ||
                        diagnosis.step == DiagnosedStep::reclaim;
  if (!is_asked || !is_target || plan_of(diagnosis) != task.call.request.plan)
    return fail(Errc::invalid_argument,
                "the copies that " + options.name + " sees are not those that you accepted; run the command again");
  if (auto may = authorize(task.call, options, administrators_of_source(view, *findings, log_)); !may) return fail(may.error());
  if (options.mode != StartMode::members && diagnosis.step != DiagnosedStep::reclaim)
    return fail(Errc::unsupported, options.name + " was started without --members, so it cannot join another cluster; start all " +
                                       "members with --members, or use conclave-restore");
  const std::string user = task.call.request.user.empty() ? task.call.certificate_name : task.call.request.user;
  const std::string reason = "conclavectl recover" + (user.empty() ? "" : " by " + user) + " accepts the loss of " +
                             (diagnosis.loses.empty() ? "nothing" : diagnosis.loses);
  if (diagnosis.step == DiagnosedStep::reclaim) {
    const uploader::Plan plan = backup_of(view);
    log_.warning("backup", {{"warning", "it is made to lead a restore to this cluster again: " + reason}});
    return archive::reclaim(plan.to, plan.endpoint, {diagnosis.newest->cluster, diagnosis.newest->timeline}).map([] {
      return std::string("{}");
    });
  }
  if (diagnosis.step == DiagnosedStep::evict) settle_succession(view, *diagnosis.newest, log_);
  begin({diagnosis.step == DiagnosedStep::recover ? Order::Kind::recover : Order::Kind::set_aside,
         {lifecycle::RecoveryOrder::Origin::command, diagnosis.unseen},
         reason});
  return "{}";
}

void Doctor::check_deadline(const OwnView& view) {
  const auto findings = surveyor_.run(view);
  const lifecycle::RecoveryOrder order{lifecycle::RecoveryOrder::Origin::deadline};
  const bool is_due = findings && findings->diagnosis.targets == std::vector{view.options.name} &&
                      lifecycle::judge_recovery(findings->survey, findings->diagnosis, view.options.name, order).kind ==
                          lifecycle::RecoveryVerdict::Kind::proceed;
  const Instant now = transport::Transport::clock();
  const std::scoped_lock lock(mutex_);
  if (!is_due) return certain_since_.reset();
  const std::vector<StateCopy> earlier = std::exchange(stored_, findings->survey.stored);
  if (const std::string growth = lifecycle::growth_of_backup(*findings->diagnosis.newest, earlier, stored_);
      certain_since_ && !growth.empty()) {
    certain_since_ = now;
    if (!std::exchange(growth_logged_, true)) log_.warning("the recovery is postponed", {{"why", growth}});
  }
  if (!certain_since_) {
    certain_since_ = now;
    growth_logged_ = false;
    log_.warning(
        "no quorum can return; recovering unless that changes",
        {{"after", duration_text(view.options.recover_after)}, {"from", lifecycle::describe(*findings->diagnosis.newest)}});
  }
  if (now - *certain_since_ >= view.options.recover_after && !order_)
    order_ = Order{Order::Kind::recover, order, "--recover-after has passed"};
}

}  // namespace conclave::app
