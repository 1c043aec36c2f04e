#include "doctor.hpp"

#include <openssl/crypto.h>
#include <pthread.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "conclave/backup/times.hpp"
#include "conclave/base/setup_records.hpp"
#include "conclave/credentials.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/net/known_certificates.hpp"
#include "conclave/net/revocations.hpp"
#include "conclave/raft/membership_change.hpp"
#include "data_directory.hpp"

namespace conclave::lifecycle {
namespace {

using OperatorAction = protocol::OperatorRequest::Action;
using DiagnosedStep = Diagnosis::Step;

constexpr std::size_t operator_calls_max = 8;

std::optional<HistoryId> chosen_in(const advice::Plan& plan) { return plan.is_chosen ? std::optional(plan.history) : std::nullopt; }

bool is_password_in(const std::string& file, const std::string& password) {
  const std::string own = file.empty() ? "" : read_password(file).value_or("");
  return !own.empty() && own.size() == password.size() && CRYPTO_memcmp(own.data(), password.data(), own.size()) == 0;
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

/// The files stand for the lists in force: the transport loads a changed file within a second, or reports that it cannot.
nlohmann::json revocations_json(const Options& options) {
  nlohmann::json files = nlohmann::json::object();
  for (const auto& [option, tls] :
       {std::pair("client-crl-file", &options.client_tls), std::pair("peer-crl-file", &options.peer_tls)}) {
    if (const auto summary = net::summarize_revocations(tls->rules))
      files[option] = {{"count", summary->serials.size()}, {"checksum", summary->checksum}, {"issued", summary->issued}};
  }
  return files;
}

/// Who is root in set-aside data is known only after reading it.
std::optional<Administrators> administrators_of_source(const Options& options, const OwnView& view, const Findings& findings,
                                                       LogSink& log) {
  if (findings.administrators) return findings.administrators;
  if (view.administrators || !findings.diagnosis.newest || findings.diagnosis.newest->kind != StateCopy::Kind::set_aside)
    return view.administrators;
  const auto survivor = restore::open_survivor(set_aside_path(options), log);
  return survivor ? view_of(view.self, *survivor).administrators : std::nullopt;
}

/// Before a member gives up its history for `kept`: one of the two has told the backup that it replaces the other, and both may
/// have written there since. If that cannot be settled, the leader's alarm backup-behind names the files.
void settle_succession(const uploader::Plan& plan, const OwnView& view, const StateCopy& kept, LogSink& log) {
  for (const StateCopy& own : view.report.copies) {
    if (plan.to.empty() || own.kind != StateCopy::Kind::member || own.history.timeline.is_zero() || kept.history.timeline.is_zero())
      continue;
    Result<void> settled;
    if (is_child_of(own, kept)) settled = location::revoke_succession(plan.to, plan.endpoint, own.history);
    if (is_child_of(kept, own)) settled = location::confirm_succession(plan.to, plan.endpoint, kept.history.timeline);
    if (!settled)
      log.warning("backup",
                  {{"warning", "a restore may still use the history that this member gave up: " + settled.error().context}});
  }
}

}  // namespace

Doctor::Doctor(const Options& options, const Program& program, SharedLifecycle& lifecycle, Surveyor& surveyor, LogSink& log)
    : options_(options), program_(program), lifecycle_(lifecycle), surveyor_(surveyor), log_(log), thread_([this] { run(); }) {}

Doctor::~Doctor() {
  {
    const std::scoped_lock lock(mutex_);
    closing_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

/// No quorum can confirm a login, so the state at hand decides. The member's own credentials do as well, because their holder could
/// run a member anyway. `administrators` is nothing if no state is at hand.
Result<void> Doctor::authorize(const Task& task, const std::optional<Administrators>& administrators) const {
  const transport::OperatorCall& call = task.call;
  const protocol::OperatorRequest& request = call.request;
  const bool is_stranger = options::demands_certificate_or_password(options_) && !call.has_certificate;
  if (administrators && administrators->is_known && !administrators->access_control && !is_stranger) return {};
  if (call.has_own_certificate) return {};
  if (request.user == mvcc::root_name && is_password_in(options_.root_password_file, request.password)) return {};
  if (request.user == options_.join_user && is_password_in(options_.join_password_file, request.password)) return {};
  if (administrators) {
    const auto& verifiers = administrators->verifiers;
    const auto named = verifiers.find(call.certificate_name);
    const bool logs_in = named != verifiers.end() && (options_.client_cert_auth || named->second.empty());
    if (logs_in && (request.user.empty() || request.user == call.certificate_name)) return {};
    const auto user = verifiers.find(request.user);
    if (!request.user.empty() && program_.is_password_of(user == verifiers.end() ? "" : user->second, request.password)) return {};
  }
  if (administrators && !administrators->is_known)
    return fail(Errc::no_leader,
                task.view.self.name + " is starting or busy, and cannot check the caller's rights yet; retry in a moment");
  return fail(Errc::permission_denied, task.view.self.name +
                                           " takes this request only from a user with the role root (--user and " +
                                           "--password-file, or --cert), or with its own certificate or password files" +
                                           (request.user.empty() ? "" : "; check the password too"));
}

void Doctor::take(transport::OperatorCall call, OwnView view, std::function<void(engine::Event)> post, engine::ClientList clients) {
  lifecycle_.complete(view);
  if (call.request.action == OperatorAction::describe)
    return call.reply.set_value(protocol::OperatorReply{{}, std::move(view.report)});
  const std::scoped_lock lock(mutex_);
  if (tasks_.size() >= operator_calls_max)
    return call.reply.set_value(fail(Errc::overloaded, "too many requests of operators are waiting; retry later"));
  post_ = std::move(post);
  tasks_.push_back({std::move(call), std::move(view), std::move(clients)});
  changed_.notify_one();
}

void Doctor::withdraw() {
  const std::scoped_lock lock(mutex_);
  post_ = nullptr;
}

void Doctor::run() {
  ::pthread_setname_np(::pthread_self(), "doctor");
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return closing_ || !tasks_.empty(); });
    if (closing_) return;
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task.call.reply.set_value(answer(task).transform([](std::string json) { return protocol::OperatorReply{std::move(json)}; }));
  }
}

Result<std::string> Doctor::answer(const Task& task) {
  const OwnView& view = task.view;
  const OperatorAction action = task.call.request.action;
  if (action == OperatorAction::recover) return accept_plan(task);
  // A member without data tells every client why it waits, and status gives the rest.
  if (view.administrators) {
    if (auto may = authorize(task, view.administrators); !may) return fail(may.error());
  }
  if (action == OperatorAction::diagnose) {
    const std::string& choice = task.call.request.plan;
    const auto keep = choice.empty() ? std::optional<HistoryId>() : advice::decode_plan(choice).transform(chosen_in);
    const auto findings = keep ? surveyor_.run(view, *keep) : fail(keep.error());
    if (!findings) return fail(findings.error());
    return diagnosis_json(options_, view, *findings, lifecycle_.with(&Lifecycle::refusal));
  }
  if (!view.status) return fail(Errc::no_leader, view.self.name + " is waiting to start: " + view.report.waits_for);
  if (action == OperatorAction::clients && task.call.request.plan == setup_records::revoked_query)
    return std::to_string(net::revoked_for_good_count());
  if (action == OperatorAction::clients && task.call.request.plan == setup_records::listed_query)
    return net::summarize_revocations(options_.client_tls.rules).transform([](const net::RevocationSummary& file) {
      return nlohmann::json{{setup_records::listed_query, file.serials}}.dump();
    });
  if (action == OperatorAction::clients) return task.clients.as_json<nlohmann::ordered_json>();
  if (action == OperatorAction::scrub) return follow_scrub(task);
  if (action == OperatorAction::rehearse) {
    Rehearsal rehearsal = rehearse(options_, view);
    std::vector<std::string>& problems = rehearsal.problems;
    problems.insert(problems.begin(), task.call.tls_problems.begin(), task.call.tls_problems.end());
    if (const auto problem = open_access_problem(options_, view)) rehearsal.risks["open-access"] = problems.emplace_back(*problem);
    const nlohmann::json found{{"problems", problems},
                               {"scrub", scrub_json(view.scrub)},
                               {"risks", rehearsal.risks},
                               {"needs_replace", rehearsal.needs_replace},
                               {"unfinished", rehearsal.unfinished},
                               {"serials", task.call.serials_in_use},
                               {"revocations", revocations_json(options_)}};
    return found.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
  const std::scoped_lock lock(mutex_);
  if (!view.report.leads || !post_) return fail(Errc::not_leader, view.self.name + " no longer leads; retry");
  post_(engine::LossAcknowledged{});
  return "{}";
}

Result<std::string> Doctor::follow_scrub(const Task& task) {
  const OwnView& view = task.view;
  const std::string& plan = task.call.request.plan;
  // The client repeats this: the number of the first pass that begins after its first request, and the data directory at that time.
  const nlohmann::json since = plan.empty() ? nlohmann::json::array({view.scrub.begun_pass + 1, view.self.incarnation.value()})
                                            : parse_json<nlohmann::json>(plan, nullptr, false);
  const bool is_pair = since.is_array() && since.size() == 2 && since[0].is_number_unsigned() && since[1].is_number_unsigned();
  const std::uint64_t pass = is_pair ? since[0].get<std::uint64_t>() : 0;
  constexpr std::uint64_t pass_max = std::uint64_t{1} << 53U;  // so that the numbers cannot wrap
  if (pass == 0 || pass > pass_max)
    return fail(Errc::invalid_argument, "the request names no scrub of " + view.self.name + "; run `conclavectl scrub` again");
  // A member that has rejoined is whole only when it has its data and its vote back.
  const bool rejoined = since[1].get<std::uint64_t>() != view.self.incarnation.value();
  const auto own = std::ranges::find(view.membership.members, view.self.incarnation, &raft::Member::incarnation);
  const bool joins = rejoined && (own == view.membership.members.end() || view.status->joining ||
                                  (!own->standby && !own->replica && !raft::is_voter(view.membership, own->id)));
  nlohmann::json status = scrub_json(view.scrub);
  status.update({{"since", since},
                 {"done", !joins && view.scrub.ended_pass >= pass},
                 {"rejoined", rejoined},
                 {"waits_for", joins ? "it is rejoining" : ""}});
  const std::scoped_lock lock(mutex_);
  if (post_ && !joins) post_(engine::ScrubAsked{pass});
  return status.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

Result<std::string> Doctor::accept_plan(const Task& task) {
  const OwnView& view = task.view;
  const protocol::OperatorRequest& request = task.call.request;
  const auto accepted = advice::decode_plan(request.plan);
  const auto findings = accepted ? surveyor_.run(view, chosen_in(*accepted)) : fail(accepted.error());
  if (!findings) return fail(findings.error());
  const auto order = order_for(*findings, *accepted, request.user.empty() ? task.call.certificate_name : request.user);
  if (!order) return fail(order.error());
  if (auto may = authorize(task, administrators_of_source(options_, view, *findings, log_)); !may) return fail(may.error());
  const Diagnosis& diagnosis = findings->diagnosis;
  const uploader::Plan plan = backup_of(options_, view.membership);
  if (diagnosis.step == DiagnosedStep::reclaim) {
    log_.warning("backup", {{"warning", "marking the backup so that a restore uses this cluster's data again: " + order->reason}});
    return location::reclaim(plan.to, plan.endpoint, diagnosis.newest->history).transform([] { return std::string("{}"); });
  }
  if (diagnosis.step == DiagnosedStep::evict) settle_succession(plan, view, *diagnosis.newest, log_);
  lifecycle_.with([&](Lifecycle& lifecycle) { lifecycle.take(*order); });
  return "{}";
}

}  // namespace conclave::lifecycle
