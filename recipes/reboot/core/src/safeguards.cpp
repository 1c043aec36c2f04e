#include "conclave/locksmith_core/safeguards.hpp"

#include <algorithm>
#include <utility>

#include "json_fields.hpp"
#include "mutants.hpp"

namespace conclave::locksmith {
namespace {

std::optional<std::set<std::string>> check_names_in(const Json& list) {
  if (!list.is_array() || !std::all_of(list.begin(), list.end(), [](const Json& name) { return name.is_string(); })) return {};
  return list.get<std::set<std::string>>();
}

/// What is missing or does not pass, and was not accepted. Failures come before unknown results.
Checks problems_of(const Safeguards& state, Checks checks) {
  for (const std::string& name : state.baseline.value_or(std::set<std::string>()))
    if (std::ranges::count(checks, name, &Check::name) == 0)
      checks.push_back({name, Check::Outcome::failed, name + " existed before the reboot, but is missing now"});
  Checks problems;
  for (const Check::Outcome outcome : {Check::Outcome::failed, Check::Outcome::unknown})
    for (const Check& check : checks)
      if (check.outcome == outcome && !state.accepted.contains(check.name)) problems.push_back(check);
  return problems;
}

/// The first problem, with the details of all failures, so that an operator sees everything that `accept` would cover.
std::optional<Check> summary_of(const Checks& problems) {
  if (problems.empty()) return std::nullopt;
  Check summary = problems.front();
  for (std::size_t i = 1; i < problems.size() && problems[i].outcome == Check::Outcome::failed; ++i)
    summary.detail += "; " + problems[i].detail;
  return summary;
}

constexpr std::tuple change_fields{
    lenient::unless_empty("failure", &Change::failure),
    lenient::unless_empty("watched", &Change::is_watched),
    lenient::unless_empty("had_regressed", &Change::had_regressed),
};

Json change_json(const Change& change) {
  Json json = lenient::object_of(change, change_fields);
  json.update(lenient::object_of(change.action, action_fields));
  json["progress"] = name_of(change.progress);
  return json;
}

Change change_in(const Json& json) {
  Change change = lenient::record_in(json, change_fields);
  change.action = lenient::record_in(json, action_fields);
  change.progress = progress_named(lenient::get<std::string>(json, "progress"));
  return change;
}

template <class Value>
std::optional<Value> optional_in(const Json& json, const char* name) {
  return json.contains(name) ? std::optional(lenient::get<Value>(json, name)) : std::nullopt;
}

}  // namespace

std::string encode(const Safeguards& safeguards) {
  Json json{
      {"cluster", safeguards.cluster.value()}, {"on_probation", safeguards.on_probation}, {"regression", safeguards.regression}};
  if (safeguards.baseline) json["baseline"] = *safeguards.baseline;
  if (!safeguards.accepted.empty()) json["accepted"] = safeguards.accepted;
  if (!safeguards.failed_before.empty()) json["failed_before"] = safeguards.failed_before;
  if (safeguards.retries_drain) json["retries_drain"] = true;
  if (!safeguards.watched_boot.empty()) json["watched_boot"] = safeguards.watched_boot;
  if (safeguards.crashes != 0) json["crashes"] = safeguards.crashes;
  if (safeguards.goes_first) json["goes_first"] = *safeguards.goes_first;
  if (safeguards.trial) json["trial"] = lenient::object_of(*safeguards.trial, trial_fields);
  if (safeguards.is_trial_current) json["trial_is_current"] = true;
  if (safeguards.change.action.run != 0) json["change"] = change_json(safeguards.change);
  if (safeguards.drained_service) json["drained_service"] = *safeguards.drained_service;
  return text_of(json) + "\n";
}

Result<Safeguards> decode_safeguards(std::string_view text) {
  auto json = parse_object(text, "it");
  if (!json) return fail(Errc::corruption, json.error().context);
  if (!(*json)["cluster"].is_number_unsigned() || !(*json)["on_probation"].is_boolean() || !(*json)["regression"].is_string())
    return fail(Errc::corruption, "it lacks cluster, on_probation or regression");
  auto baseline = check_names_in(json->value("baseline", Json::array()));
  auto accepted = check_names_in(json->value("accepted", Json::array()));
  auto failed_before = check_names_in(json->value("failed_before", Json::array()));
  if (!baseline || !accepted || !failed_before)
    return fail(Errc::corruption, "baseline, accepted and failed_before must be lists of strings");
  // A file that 0.5.0 wrote lists the health commands too.
  std::erase_if(*baseline, [](const std::string& name) { return name.starts_with("health command '"); });
  if (!json->contains("baseline")) baseline.reset();
  return Safeguards{
      .cluster = ClusterId((*json)["cluster"].get<std::uint64_t>()),
      .on_probation = lenient::get<bool>(*json, "on_probation"),
      .regression = lenient::get<std::string>(*json, "regression"),
      .baseline = std::move(baseline),
      .accepted = std::move(*accepted),
      .retries_drain = lenient::get<bool>(*json, "retries_drain"),
      .watched_boot = lenient::get<std::string>(*json, "watched_boot"),
      .crashes = lenient::get<std::int64_t>(*json, "crashes"),
      .failed_before = std::move(*failed_before),
      .goes_first = optional_in<RunId>(*json, "goes_first"),
      .trial = json->contains("trial") ? std::optional(lenient::record_in(json->at("trial"), trial_fields)) : std::nullopt,
      .is_trial_current = lenient::get<bool>(*json, "trial_is_current"),
      .change = change_in(json->value("change", Json::object())),
      .drained_service = optional_in<std::string>(*json, "drained_service")};
}

Safeguards record_baseline(Safeguards state, const Checks& checks, bool keep) {
  keep = keep && !mutants::forget_first_baseline;
  const bool all_count = keep && !state.baseline;
  if (!keep || !state.baseline) state.baseline.emplace();
  const std::set<std::string> failed_earlier = std::exchange(state.failed_before, {});
  for (const Check& check : checks) {
    const bool passes = check.outcome == Check::Outcome::passed;
    if (passes) state.accepted.erase(check.name);
    if (!check.is_command && (passes || all_count)) state.baseline->insert(check.name);
    if (check.is_command && !passes && (!keep || failed_earlier.contains(check.name))) state.failed_before.insert(check.name);
  }
  return state;
}

Safeguards record_boot(Safeguards state, const std::string& boot) {
  if (state.watched_boot.empty() || state.watched_boot == boot || mutants::ignore_silence) return state;
  state.watched_boot = boot;
  state.regression = ++state.crashes == 1 ? "crashed and restarted" : "crashed and restarted more than once";
  return state;
}

Safeguards accept_failures(Safeguards state, const Checks& checks) {
  state.crashes = 0;
  state.change = accept_change(std::move(state.change));
  for (const Check& problem : problems_of(state, checks)) {
    // A step that only happens to have no answer at this moment is not what the operator has seen.
    const bool is_meant =
        problem.outcome == Check::Outcome::failed || state.regression.empty() || state.regression == problem.detail;
    if (is_meant) state.accepted.insert(problem.name);
  }
  state.regression.clear();
  return state;
}

std::optional<Check> first_problem(const Safeguards& state, const Checks& checks) { return summary_of(problems_of(state, checks)); }

std::optional<Check> first_regression(const Safeguards& state, const Checks& checks) {
  Checks problems = problems_of(state, checks);
  std::erase_if(problems, [&](const Check& problem) {
    if (problem.is_command) return state.failed_before.contains(problem.name) || mutants::ignore_health_command;
    return state.baseline && !state.baseline->contains(problem.name);
  });
  return summary_of(problems);
}

}  // namespace conclave::locksmith
