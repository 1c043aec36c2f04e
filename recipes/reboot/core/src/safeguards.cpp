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

}  // namespace

std::string encode(const Safeguards& safeguards) {
  Json json{
      {"cluster", safeguards.cluster.value()}, {"on_probation", safeguards.on_probation}, {"regression", safeguards.regression}};
  if (safeguards.baseline) json["baseline"] = *safeguards.baseline;
  if (!safeguards.accepted.empty()) json["accepted"] = safeguards.accepted;
  if (safeguards.retries_drain) json["retries_drain"] = true;
  if (!safeguards.watched_boot.empty()) json["watched_boot"] = safeguards.watched_boot;
  if (safeguards.crashes != 0) json["crashes"] = safeguards.crashes;
  return text_of(json) + "\n";
}

Result<Safeguards> decode_safeguards(std::string_view text) {
  auto json = parse_object(text, "it");
  if (!json) return fail(Errc::corruption, json.error().context);
  if (!(*json)["cluster"].is_number_unsigned() || !(*json)["on_probation"].is_boolean() || !(*json)["regression"].is_string())
    return fail(Errc::corruption, "it lacks cluster, on_probation or regression");
  auto baseline = check_names_in(json->value("baseline", Json::array()));
  auto accepted = check_names_in(json->value("accepted", Json::array()));
  if (!baseline || !accepted) return fail(Errc::corruption, "baseline and accepted must be lists of strings");
  if (!json->contains("baseline")) baseline.reset();
  return Safeguards{.cluster = ClusterId((*json)["cluster"].get<std::uint64_t>()),
                    .on_probation = lenient::get<bool>(*json, "on_probation"),
                    .regression = lenient::get<std::string>(*json, "regression"),
                    .baseline = std::move(baseline),
                    .accepted = std::move(*accepted),
                    .retries_drain = lenient::get<bool>(*json, "retries_drain"),
                    .watched_boot = lenient::get<std::string>(*json, "watched_boot"),
                    .crashes = lenient::get<std::int64_t>(*json, "crashes")};
}

Safeguards record_baseline(Safeguards state, const Checks& checks, bool keep) {
  keep = keep && !mutants::forget_first_baseline;
  const bool all_count = keep && !state.baseline;
  if (!keep || !state.baseline) state.baseline.emplace();
  for (const Check& check : checks) {
    if (check.outcome == Check::Outcome::passed) state.accepted.erase(check.name);
    if (check.outcome == Check::Outcome::passed || all_count) state.baseline->insert(check.name);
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
    if (mutants::ignore_health_command && !problem.name.starts_with("step ")) return true;
    return state.baseline && !state.baseline->contains(problem.name);
  });
  return summary_of(problems);
}

}  // namespace conclave::locksmith
