#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>

#include "conclave/backup/times.hpp"
#include "data_directory.hpp"
#include "doctor.hpp"

namespace conclave::lifecycle {
namespace {

using ReportJson = nlohmann::ordered_json;

std::string dump_report(const ReportJson& json) { return json.dump(-1, ' ', false, ReportJson::error_handler_t::replace); }

/// What a recovery from `copy` would lose that one from `newest` would not.
std::string loss_by_choosing(const StateCopy& copy, const StateCopy& newest) {
  if (!lacks_writes_of(copy, newest)) return {};
  const bool is_known = is_same_history(copy, newest) && !copy.revision.is_zero() && copy.revision < newest.revision;
  if (is_known) return "revisions " + to_string(copy.revision.next()) + " to " + to_string(newest.revision);
  return (is_same_history(copy, newest) ? "the later log entries of " : "the writes of ") + name_of(newest);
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

ReportJson member_json(const Findings& findings, const PeerAnswer& answer) {
  const auto peer = std::ranges::find(findings.peers, answer.name, &InitialMember::name);
  const char* const state = !answer.failure.empty()                               ? "unreachable"
                            : answer.report && answer.report->recovering          ? "recovering"
                            : answer.report && !runs_engine(answer.report->state) ? "waiting"
                                                                                  : "running";
  return {{"name", answer.name},
          {"state", state},
          {"detail", answer.report ? answer.report->waits_for : answer.failure},
          {"client_address", answer.report ? answer.report->client_address : ""},
          {"peer_address", peer == findings.peers.end() ? findings.survey.reached.front().peer_address : peer->peer_address},
          {"has_data", answer.report && !lacks_data(answer.report->state)},
          {"is_member", std::ranges::count(findings.survey.members, answer.name) != 0}};
}

}  // namespace

std::string diagnosis_json(const OwnView& view, const Findings& findings, const std::string& refusal) {
  constexpr std::array steps = {"none", "wait", "wait", "start", "admit", "recover", "evict", "reclaim"};
  const Diagnosis& diagnosis = findings.diagnosis;
  ReportJson copies = ReportJson::array();
  for (const StateCopy& copy : diagnosis.copies)
    if (diagnosis.newest) copies.push_back(copy_json(copy, *diagnosis.newest));
  std::map<std::string, ReportJson> by_name;
  for (const PeerAnswer& answer : findings.survey.answers)
    if (answer.failure.empty() || !by_name.contains(answer.name)) by_name[answer.name] = member_json(findings, answer);
  for (const std::string& name : diagnosis.targets) by_name.try_emplace(name, member_json(findings, {name, "it was not probed"}));
  ReportJson members = ReportJson::array();
  for (auto& [name, member] : by_name) members.push_back(std::move(member));
  ReportJson choices = ReportJson::array();
  for (const Diagnosis::Choice& choice : diagnosis.choices) choices.push_back({{"keep", choice.member}, {"loses", choice.loses}});
  return dump_report({{"seen_by", view.self.name},
                      {"leader", diagnosis.leader},
                      {"copies", std::move(copies)},
                      {"members", std::move(members)},
                      {"step", steps.at(static_cast<std::size_t>(diagnosis.step))},
                      {"targets", diagnosis.targets},
                      {"problem", diagnosis.problem},
                      {"loses", diagnosis.loses},
                      {"lost", view.membership.timeline.loss},
                      {"plan", plan_of(findings.survey, diagnosis)},
                      {"choices", std::move(choices)},
                      {"refusal", refusal}});
}

Result<std::string> diagnose_stopped_member(const Options& options, LogSink& log) {
  const auto contents = inspect(options, log);
  if (!contents) return fail(contents.error());
  OwnView view{identity_of(config_of(options), contents->owner ? &*contents->owner : nullptr), {.state = MemberState::empty}};
  view.self.incarnation = unknown_incarnation;
  std::string damage;
  if (contents->owner) {
    const auto survivor = read_closed_directory(options, options.data_dir, log);
    if (survivor) {
      view = view_of(view.self, *survivor);
      if (const auto rival = decode_rival(contents->rival_note).value_or(std::nullopt))
        view.report.copies.front().successor_revision = rival->successor_revision;
    } else if (survivor.error().code == Errc::already_exists) {
      return dump_report({{"running_at", options.advertise_client}});
    } else if (survivor.error().code == Errc::corruption) {
      view.report.state = MemberState::damaged;
      damage = ", and its data is damaged (" + survivor.error().context + ")";
    } else if (survivor.error().code != Errc::invalid_argument) {
      return fail(survivor.error());
    }
  }
  if (contents->set_aside) view.report.copies.push_back(*contents->set_aside);
  view.report.client_address = options.advertise_client;
  view.report.waits_for = "its process is not running" + damage;
  return Surveyor(options, log).run(view).map([&](const Findings& findings) { return diagnosis_json(view, findings); });
}

}  // namespace conclave::lifecycle
