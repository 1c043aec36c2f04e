/// Runs one of the history checkers on the JSON of history.py. Prints a list with the reason for each violation, or "" for none.
#include <iostream>
#include <nlohmann/json.hpp>

#include "conclave/test/once_checker.hpp"
#include "conclave/test/revision_order.hpp"
#include "conclave/test/watch_checker.hpp"

namespace {

namespace test = conclave::test;
using conclave::Revision;
using nlohmann::json;

Revision revision_of(const json& number) { return Revision(number.get<std::uint64_t>()); }

test::Outcome outcome_of(const json& call) {
  if (call.at("outcome") == "ok") return test::Outcome::ok;
  return call.at("outcome") == "failed" ? test::Outcome::failed : test::Outcome::unknown;
}

/// A client sees neither sessions nor log indexes. Its write has a key of its own, whose revisions stand for the applications.
test::Verdict check_once(const json& write) {
  test::OnceChecker checker;
  for (const json& at : write.at("applied")) checker.applied({}, {}, conclave::Index(at.get<std::uint64_t>()), revision_of(at));
  checker.answered({}, {}, outcome_of(write), revision_of(write.at("revision")));
  return checker.verdict();
}

test::Action action_of(const json& call) {
  if (call.at("op") == "get") return test::get(call.at("key"));
  if (call.at("op") == "swap") return test::swap_revision(call.at("key"), Revision(), call.at("value"));
  return test::put(call.at("key"), call.at("value"));
}

test::Answer answer_of(const json& call) {
  test::Answer answer{revision_of(call.at("revision")), call.at("swapped"), {}};
  if (call.at("op") != "get") return answer;
  answer.rows.push_back({std::nullopt, revision_of(call.at("seen"))});
  if (!call.at("value").is_null()) answer.rows.back().value = call.at("value").get<std::string>();
  return answer;
}

/// The operations' revisions count the rows.
test::Verdict check_order(const json& rows, const json& operations) {
  std::vector<test::AppliedRevision> applied;
  for (const json& row : rows) {
    applied.push_back({Revision(applied.size() + 1), {}});
    applied.back().changes.emplace_back(row[1].get<std::string>(), row[2].get<std::string>());
  }
  test::History history;
  for (const json& call : operations) {
    const auto number = history.invoke(0, call.at("invoked"), action_of(call));
    if (outcome_of(call) == test::Outcome::ok) history.succeed(number, call.at("completed"), answer_of(call));
    if (outcome_of(call) == test::Outcome::failed) history.fail(number, call.at("completed"));
  }
  return test::check_revision_order(history, applied);
}

test::WatchedBatch creation(const std::string& key, Revision revision, const std::string& value) {
  return {revision, {test::WatchedEvent{key, false, {value, revision, revision, 1}, std::nullopt}}};
}

test::Verdict check_watch(const std::vector<test::WatchedBatch>& reference, const json& watch) {
  const auto selects = [prefix = watch.at("prefix").get<std::string>()](std::string_view key) { return key.starts_with(prefix); };
  test::WatchChecker checker({.selects = selects, .from = revision_of(watch.at("start"))}, reference);
  for (const json& event : watch.at("events")) {
    const auto batch = creation(event[0], revision_of(event[1]), event[2]);
    checker.received(batch.revision, batch.events);
  }
  return checker.verdict();
}

}  // namespace

int main() {
  const json input = json::parse(std::cin);
  json reasons = json::array();
  if (input.at("check") == "once") {
    for (const json& write : input.at("writes")) reasons.push_back(check_once(write).why);
  } else if (input.at("check") == "order") {
    reasons.push_back(check_order(input.at("rows"), input.at("operations")).why);
  } else {
    std::vector<test::WatchedBatch> reference;
    for (const json& row : input.at("rows")) reference.push_back(creation(row[1], revision_of(row[0]), row[2]));
    for (const json& watch : input.at("watches")) reasons.push_back(check_watch(reference, watch).why);
  }
  std::cout << reasons << '\n';
}
