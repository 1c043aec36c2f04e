#include <absl/strings/str_join.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>

#include "conclave/app/conclaved.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/storage/storage.hpp"
#include "doctor.hpp"

namespace conclave::app {
namespace {

using ReportJson = nlohmann::ordered_json;

std::string dump_report(const ReportJson& json) { return json.dump(-1, ' ', false, ReportJson::error_handler_t::replace); }

/// What a recovery from `copy` would lose that one from `newest` would not.
std::string loss_by_choosing(const StateCopy& copy, const StateCopy& newest) {
  if (!lifecycle::lacks_writes_of(copy, newest)) return {};
  const bool is_known = lifecycle::is_same_history(copy, newest) && !copy.revision.is_zero() && copy.revision < newest.revision;
  if (is_known) return "revisions " + to_string(copy.revision.next()) + " to " + to_string(newest.revision);
  return (lifecycle::is_same_history(copy, newest) ? "the later log entries of " : "the writes of ") + lifecycle::name_of(newest);
}

ReportJson copy_json(const StateCopy& copy, const StateCopy& newest) {
  constexpr std::array kinds = {"member", "set-aside", "backup", "snapshot"};
  const auto number = [](auto id) { return id.is_zero() ? ReportJson() : ReportJson(id.value()); };
  const auto time = std::chrono::floor<seconds>(backup::TimeOfDay(milliseconds(copy.millis)));
  return {{"kind", kinds.at(static_cast<std::size_t>(copy.kind))},
          {"member", copy.holder},
          {"place", copy.place},
          {"cluster", to_string(copy.cluster)},
          {"timeline", to_string(copy.timeline)},
          {"term", number(copy.term)},
          {"index", copy.index.value()},
          {"revision", number(copy.revision)},
          {"time", copy.millis == 0 ? ReportJson() : ReportJson(backup::text_of_time(time))},
          {"newest", copy == newest},
          {"lacks", loss_by_choosing(copy, newest)}};
}

ReportJson member_json(const OwnView& view, const Surveyor::Findings& findings, const peering::PeerAnswer& answer) {
  const auto peer = std::ranges::find(findings.peers, answer.name, &InitialMember::name);
  const char* const state = !answer.failure.empty()                      ? "unreachable"
                            : answer.report && answer.report->recovering ? "recovering"
                            : answer.report && answer.report->empty      ? "waiting"
                                                                         : "running";
  return {{"name", answer.name},
          {"state", state},
          {"detail", answer.report ? answer.report->waits_for : answer.failure},
          {"client_address", answer.report ? answer.report->client_address : ""},
          {"peer_address", peer == findings.peers.end() ? view.options.advertise_peer : peer->peer_address},
          {"is_member", std::ranges::count(findings.survey.members, answer.name) != 0}};
}

}  // namespace

std::string plan_of(const lifecycle::Diagnosis& diagnosis) {
  if (!diagnosis.newest) return {};
  const StateCopy& newest = *diagnosis.newest;
  const std::string history = to_string(newest.cluster) + " " + to_string(newest.timeline);
  if (diagnosis.step == lifecycle::Diagnosis::Step::reclaim) return "reclaim for " + history;
  if (diagnosis.step != lifecycle::Diagnosis::Step::recover) return "keep " + history;
  return "recover " + history + " " + to_string(newest.index) + " without " + absl::StrJoin(diagnosis.unseen, ",");
}

std::string diagnosis_json(const OwnView& view, const Surveyor::Findings& findings, const std::string& refusal) {
  constexpr std::array steps = {"none", "wait", "wait", "start", "admit", "recover", "evict", "reclaim"};
  const lifecycle::Diagnosis& diagnosis = findings.diagnosis;
  ReportJson copies = ReportJson::array();
  for (const StateCopy& copy : diagnosis.copies) copies.push_back(copy_json(copy, *diagnosis.newest));
  std::map<std::string, ReportJson> by_name;
  for (const peering::PeerAnswer& answer : findings.survey.answers)
    if (answer.failure.empty() || !by_name.contains(answer.name)) by_name[answer.name] = member_json(view, findings, answer);
  for (const std::string& name : diagnosis.targets)
    by_name.try_emplace(name, member_json(view, findings, {name, "it was not probed"}));
  ReportJson members = ReportJson::array();
  for (auto& [name, member] : by_name) members.push_back(std::move(member));
  return dump_report({{"seen_by", view.options.name},
                      {"leader", diagnosis.leader},
                      {"copies", std::move(copies)},
                      {"members", std::move(members)},
                      {"step", steps.at(static_cast<std::size_t>(diagnosis.step))},
                      {"targets", diagnosis.targets},
                      {"problem", diagnosis.problem},
                      {"loses", diagnosis.loses},
                      {"lost", view.membership.timeline.loss},
                      {"plan", plan_of(diagnosis)},
                      {"refusal", refusal}});
}

int diagnose_stopped_member(Options options, LogSink& log) {
  const auto report = [](const Error& why) {
    std::fprintf(stderr, "conclaved: %s\n", why.message().c_str());
    return exit_failed;
  };
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner) return report(owner.error());
  if (*owner && !options.token_given) options.cluster_token = (*owner)->cluster_token;
  if (*owner && !options.name_given) options.name = (*owner)->name;
  OwnView view{options, Incarnation(1), {.empty = true}};
  if (*owner) {
    const auto survivor = read_closed_directory(options, options.data_dir, log);
    if (!survivor && survivor.error().code == Errc::already_exists) {
      std::puts(dump_report({{"running_at", options.advertise_client}}).c_str());
      return exit_ok;
    }
    if (survivor) view = view_of(options, view.incarnation, *survivor);
    if (!survivor && survivor.error().code != Errc::invalid_argument) return report(survivor.error());
  }
  if (const auto set_aside = set_aside_copy(options, log)) view.report.copies.push_back(*set_aside);
  view.report.client_address = options.advertise_client;
  view.report.waits_for = "its process is not running";
  const auto findings = Surveyor(log).run(view);
  if (!findings) return report(findings.error());
  std::puts(diagnosis_json(view, *findings).c_str());
  return exit_ok;
}

}  // namespace conclave::app
