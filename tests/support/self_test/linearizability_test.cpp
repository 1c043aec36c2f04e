#include "conclave/test/linearizability.hpp"

#include <algorithm>
#include <map>
#include <numeric>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::test {
namespace {

Answer saw(std::optional<std::string> value, std::uint64_t mod = 0) {
  return {Revision(), true, {{std::move(value), Revision(mod)}}};
}
Answer held(bool succeeded) { return {Revision(), succeeded, {}}; }
Answer at_revision(std::uint64_t revision) { return {Revision(revision), true, {}}; }

// Short ways to say what happened between two moments.
struct Log : History {
  void ok(Moment from, Moment to, Action action, Answer answer = {}) {
    succeed(invoke(1, from, std::move(action)), to, std::move(answer));
  }
  void failed(Moment from, Moment to, Action action) { fail(invoke(1, from, std::move(action)), to); }
  void unknown(Moment from, Action action) { lose(invoke(1, from, std::move(action))); }
};

bool holds(const Log& log) { return check_linearizable(log).holds(); }
bool violated(const Log& log) { return check_linearizable(log).is_violated(); }

// The definition, spelt out: try every order of every subset that leaves out only unknown operations. For a handful of operations.
class BruteForce {
 public:
  explicit BruteForce(const History& history) {
    for (const auto& operation : history.operations()) {
      if (operation.outcome != Outcome::failed) operations_.push_back(operation);
    }
  }
  bool linearizable() { return extend({}, std::vector<bool>(operations_.size())); }

 private:
  using Store = std::map<std::string, std::string>;

  bool extend(const Store& store, std::vector<bool> placed) {
    bool done = true;
    for (std::size_t i = 0; i < operations_.size(); ++i) done = done && (placed[i] || operations_[i].outcome == Outcome::unknown);
    if (done) return true;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (placed[i] || must_wait(i, placed)) continue;
      Store next = store;
      if (!apply(operations_[i], next)) continue;
      placed[i] = true;
      if (extend(next, placed)) return true;
      placed[i] = false;
    }
    return false;
  }
  bool must_wait(std::size_t candidate, const std::vector<bool>& placed) const {
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (placed[i] || i == candidate || operations_[i].outcome != Outcome::ok) continue;
      if (*operations_[i].completed < operations_[candidate].invoked) return true;
    }
    return false;
  }
  static std::optional<std::string> value_in(const Store& store, const std::string& key) {
    const auto found = store.find(key);
    return found == store.end() ? std::nullopt : std::optional(found->second);
  }
  static bool apply(const Operation& operation, Store& store) {
    bool all = true;
    for (const auto& condition : operation.action.conditions) {
      all = all && value_in(store, condition.key) == std::get<1>(condition.equals);
    }
    if (operation.outcome == Outcome::ok && all != operation.answer.succeeded) return false;
    for (const auto& change : all ? operation.action.changes : operation.action.otherwise) {
      if (const auto* set = std::get_if<Set>(&change.what)) store[change.key] = set->value;
      if (std::holds_alternative<Erase>(change.what)) store.erase(change.key);
      if (const auto* add = std::get_if<Add>(&change.what)) {
        store[change.key] = std::to_string(*number_in(value_in(store, change.key)) + add->by);
      }
    }
    if (operation.outcome != Outcome::ok) return true;
    for (std::size_t i = 0; i < operation.action.reads.size(); ++i) {
      if (value_in(store, operation.action.reads[i]) != operation.answer.rows[i].value) return false;
    }
    return true;
  }

  std::vector<Operation> operations_;
};

std::optional<std::string> random_value(Prng& prng) {
  if (prng.chance(1, 4)) return std::nullopt;
  return std::to_string(prng.below(3));
}

Action random_action(Prng& prng, const std::vector<std::string>& keys) {
  const auto& key = keys[prng.below(keys.size())];
  switch (prng.below(7)) {
    case 0: return erase(key);
    case 1: return swap_value(key, random_value(prng), std::to_string(prng.below(3)));
    case 2: return increment(key, static_cast<std::int64_t>(prng.between(1, 2)));
    case 3: return get_all(keys);
    case 4: return Action{{}, {{keys.front(), Set{"1"}}, {keys.back() + "'", Set{"2"}}}, {}, {}};
    case 5: return put(key, std::to_string(prng.below(3)));
    default: return get(key);
  }
}

History random_history(Prng& prng, std::size_t count, const std::vector<std::string>& keys) {
  History history;
  for (std::size_t i = 0; i < count; ++i) {
    const auto invoked = static_cast<Moment>(prng.below(12));
    const auto number = history.invoke(i, invoked, random_action(prng, keys));
    const auto& action = history.operations()[number].action;
    Answer answer{Revision(), action.conditions.empty() || prng.chance(1, 2), {}};
    for (std::size_t row = 0; row < action.reads.size(); ++row) answer.rows.push_back({random_value(prng), Revision()});
    const auto what = prng.below(6);
    if (what == 0) history.fail(number, invoked + 1);
    if (what > 1) history.succeed(number, invoked + static_cast<Moment>(prng.below(6)), answer);
  }
  return history;
}

// A correct store: each operation takes effect at one moment between its invocation and its answer.
History correct_history(Prng& prng, std::size_t count, std::size_t clients, const std::vector<std::string>& keys,
                        std::uint64_t lost_of_100) {
  struct Effect {
    Moment at;
    History::Number operation;
    Moment completed;
    bool lost;
    bool happens;
  };
  History history;
  std::vector<Effect> effects;
  std::vector<Moment> free_at(clients);
  for (std::size_t i = 0; i < count; ++i) {
    auto& free = free_at[i % clients];
    const Moment invoked = free + static_cast<Moment>(prng.below(4));
    const Moment at = invoked + static_cast<Moment>(prng.below(20));
    const auto& key = keys[prng.below(keys.size())];
    const auto pick = prng.below(4);
    Action action = pick == 0 ? get_all({key, keys.front()}) : pick == 1 ? put(key, std::to_string(i)) : get(key);
    if (pick == 3) action = increment("n");
    const bool lost = prng.chance(lost_of_100, 100);
    const Moment late = lost ? static_cast<Moment>(prng.below(200)) : 0;
    free = at + static_cast<Moment>(prng.below(20));
    effects.push_back({at + late, history.invoke(i % clients, invoked, std::move(action)), free, lost, !lost || prng.chance(1, 2)});
  }
  std::stable_sort(effects.begin(), effects.end(), [](const Effect& one, const Effect& other) { return one.at < other.at; });
  std::map<std::string, std::int64_t> store;
  for (const auto& effect : effects) {
    if (!effect.happens) continue;
    const auto& action = history.operations()[effect.operation].action;
    for (const auto& change : action.changes) {
      if (const auto* set = std::get_if<Set>(&change.what)) store[change.key] = *number_in(set->value);
      if (const auto* add = std::get_if<Add>(&change.what)) store[change.key] += add->by;
    }
    Answer answer;
    for (const auto& key : action.reads) {
      const auto found = store.find(key);
      answer.rows.push_back({found == store.end() ? std::nullopt : std::optional(std::to_string(found->second)), Revision()});
    }
    if (!effect.lost) history.succeed(effect.operation, std::max(effect.completed, effect.at), answer);
  }
  return history;
}

}  // namespace

TEST_CASE("a history of one client after the other is linearizable if each read sees the last write") {
  Log log;
  log.ok(1, 2, get("k"), saw(std::nullopt));
  log.ok(3, 4, put("k", "a"));
  log.ok(5, 6, get("k"), saw("a"));
  log.ok(7, 8, erase("k"));
  log.ok(9, 10, get("k"), saw(std::nullopt));
  CHECK(holds(log));
}

TEST_CASE("a read that misses a write completed before it is found") {
  Log log;
  log.ok(1, 2, put("k", "a"));
  log.ok(3, 4, put("k", "b"));
  log.ok(5, 6, get("k"), saw("a"));
  CHECK(violated(log));
}

TEST_CASE("a read that sees a value nobody wrote is found") {
  Log log;
  log.ok(1, 2, put("k", "a"));
  log.ok(3, 4, get("k"), saw("z"));
  const auto verdict = check_linearizable(log);
  CHECK(verdict.is_violated());
  CHECK(verdict.why.find("k is 'z'") != std::string::npos);
}

TEST_CASE("reads during a write may see either value, but not first the new and then the old") {
  Log good;
  good.ok(1, 2, put("k", "a"));
  good.ok(3, 10, put("k", "b"));
  good.ok(4, 5, get("k"), saw("a"));
  good.ok(6, 7, get("k"), saw("b"));
  CHECK(holds(good));
  Log bad;
  bad.ok(1, 2, put("k", "a"));
  bad.ok(3, 10, put("k", "b"));
  bad.ok(4, 5, get("k"), saw("b"));
  bad.ok(6, 7, get("k"), saw("a"));
  CHECK(violated(bad));
}

TEST_CASE("a write of unknown outcome may show late, or never, but not before it was asked for and not twice") {
  Log late;
  late.unknown(1, put("k", "a"));
  late.ok(2, 3, get("k"), saw(std::nullopt));
  late.ok(50, 51, get("k"), saw("a"));
  CHECK(holds(late));
  Log never;
  never.unknown(1, put("k", "a"));
  never.ok(2, 3, get("k"), saw(std::nullopt));
  CHECK(holds(never));
  Log early;
  early.ok(1, 2, get("k"), saw("a"));
  early.unknown(3, put("k", "a"));
  CHECK(violated(early));
  Log twice;
  twice.unknown(1, put("k", "a"));
  twice.ok(2, 3, get("k"), saw("a"));
  twice.ok(4, 5, put("k", "b"));
  twice.ok(6, 7, get("k"), saw("b"));
  twice.ok(8, 9, get("k"), saw("a"));
  CHECK(violated(twice));
}

TEST_CASE("a write that definitely failed must not show") {
  Log log;
  log.failed(1, 2, put("k", "a"));
  log.ok(3, 4, get("k"), saw("a"));
  CHECK(violated(log));
}

TEST_CASE("of two swaps from the same value only one may succeed") {
  Log one;
  one.ok(1, 9, swap_value("k", std::nullopt, "a"), held(true));
  one.ok(1, 9, swap_value("k", std::nullopt, "b"), held(false));
  CHECK(holds(one));
  Log both;
  both.ok(1, 9, swap_value("k", std::nullopt, "a"), held(true));
  both.ok(1, 9, swap_value("k", std::nullopt, "b"), held(true));
  CHECK(violated(both));
}

TEST_CASE("a swap by mod revision follows the revisions that reads and writes told") {
  Log good;
  good.ok(1, 2, put("k", "a"), at_revision(5));
  good.ok(3, 4, swap_revision("k", Revision(5), "b"), {Revision(6), true, {}});
  good.ok(5, 6, swap_revision("k", Revision(5), "c"), held(false));
  good.ok(7, 8, get("k"), saw("b", 6));
  CHECK(holds(good));
  Log bad;
  bad.ok(1, 2, put("k", "a"), at_revision(5));
  bad.ok(3, 4, put("k", "b"), at_revision(6));
  bad.ok(5, 6, swap_revision("k", Revision(5), "c"), {Revision(7), true, {}});
  CHECK(violated(bad));
  Log from_unknown;
  from_unknown.unknown(1, put("k", "a"));
  from_unknown.ok(2, 3, get("k"), saw("a", 9));
  from_unknown.ok(4, 5, swap_revision("k", Revision(8), "c"), held(true));
  CHECK(violated(from_unknown));
}

TEST_CASE("writes whose revisions go against real time are found") {
  Log log;
  log.ok(1, 2, put("k", "a"), at_revision(5));
  log.ok(3, 4, put("k", "b"), at_revision(4));
  CHECK(violated(log));
}

TEST_CASE("an erase that made no revision needs another before it, whose outcome may be unknown") {
  const Action both{{}, {{"k", Set{"a"}}, {"other", Set{"a"}}}, {}, {}};
  Log log;
  log.ok(1, 2, both, at_revision(1));
  log.ok(4, 5, put("other", "b"), at_revision(3));
  log.ok(6, 7, erase("k"), at_revision(3));
  CHECK(violated(log));
  log.unknown(3, erase("k"));
  CHECK(holds(log));
}

TEST_CASE("a lost increment is found, and one of unknown outcome explains a jump") {
  Log lost;
  lost.ok(1, 5, increment("n"), saw("1"));
  lost.ok(1, 5, increment("n"), saw("1"));
  CHECK(violated(lost));
  Log jump;
  jump.ok(1, 2, increment("n"), saw("1"));
  jump.unknown(1, increment("n", 5));
  jump.ok(3, 4, increment("n"), saw("7"));
  CHECK(holds(jump));
  Log twice;
  twice.ok(1, 2, increment("n"), saw("1"));
  twice.unknown(1, increment("n", 5));
  twice.ok(3, 4, increment("n"), saw("12"));
  CHECK(violated(twice));
}

TEST_CASE("a transaction over two keys is seen whole or not at all") {
  const Action both{{}, {{"a", Set{"1"}}, {"b", Set{"1"}}}, {}, {}};
  Log good;
  good.ok(1, 9, both);
  good.ok(2, 3, get_all({"a", "b"}), {Revision(), true, {{std::nullopt, {}}, {std::nullopt, {}}}});
  good.ok(4, 5, get_all({"a", "b"}), {Revision(), true, {{"1", {}}, {"1", {}}}});
  CHECK(holds(good));
  Log torn;
  torn.ok(1, 9, both);
  torn.ok(2, 3, get_all({"a", "b"}), {Revision(), true, {{"1", {}}, {std::nullopt, {}}}});
  CHECK(violated(torn));
}

TEST_CASE("reads of single keys that are each right but fit no common order are found when one operation joins the keys") {
  Log log;
  log.ok(1, 9, put("a", "1"));
  log.ok(1, 9, put("b", "1"));
  log.ok(2, 8, get_all({"a", "b"}), {Revision(), true, {{"1", {}}, {std::nullopt, {}}}});
  log.ok(2, 8, get_all({"a", "b"}), {Revision(), true, {{std::nullopt, {}}, {"1", {}}}});
  CHECK(violated(log));
}

TEST_CASE("two writes of unknown outcome may both explain one read of two keys") {
  Log log;
  log.unknown(1, put("b", "1"));
  log.unknown(1, put("a", "1"));
  log.ok(2, 3, get_all({"a", "b"}), {Revision(), true, {{"1", {}}, {"1", {}}}});
  CHECK(holds(log));
}

TEST_CASE("a stale read that was asked for is no violation") {
  Action stale = get("k");
  stale.stale_allowed = true;
  Log log;
  log.ok(1, 2, put("k", "a"));
  log.ok(3, 4, put("k", "b"));
  log.ok(5, 6, stale, saw("a"));
  CHECK(holds(log));
}

TEST_CASE("a search beyond its limit of steps is undecided, neither right nor wrong") {
  Log log;
  for (int i = 0; i < 12; ++i) log.ok(1, 99, put("k", std::to_string(i)));
  log.ok(100, 101, get("k"), saw("never written"));
  CHECK(check_linearizable(log, {50}).is_undecided());
  CHECK(check_linearizable(log, {2'000'000}).is_violated());
}

TEST_CASE("the checker agrees with the definition on small histories") {
  std::size_t good = 0;
  std::size_t bad = 0;
  for (std::uint64_t seed = 1; seed <= 6'000; ++seed) {
    Prng prng(seed);
    const std::vector<std::string> keys = prng.chance(1, 2) ? std::vector<std::string>{"k"} : std::vector<std::string>{"k", "m"};
    const History history = random_history(prng, prng.between(2, 6), keys);
    const bool expected = BruteForce(history).linearizable();
    const Verdict verdict = check_linearizable(history);
    ++(expected ? good : bad);
    INFO("seed " << seed << " " << verdict.why);
    REQUIRE(verdict.holds() == expected);
    REQUIRE(verdict.is_violated() == !expected);
  }
  CHECK(good > 500);
  CHECK(bad > 500);
}

TEST_CASE("long histories of a correct store hold, also with many unknown outcomes, and one wrong read is found") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    Prng prng(seed);
    const History history = correct_history(prng, 1500, 8, {"a", "b", "c"}, seed % 3 == 0 ? 0 : 4);
    INFO("seed " << seed);
    const auto verdict = check_linearizable(history);
    INFO(verdict.why);
    REQUIRE(verdict.holds());
    History wrong;
    for (const auto& operation : history.operations()) {
      const auto number = wrong.invoke(operation.client, operation.invoked, operation.action);
      Answer answer = operation.answer;
      const bool spoilt = number > 700 && number < 720 && !answer.rows.empty();
      if (spoilt) answer.rows.front().value = "-1";
      if (operation.outcome == Outcome::ok) wrong.succeed(number, *operation.completed, answer);
    }
    REQUIRE_FALSE(check_linearizable(wrong, {200'000}).holds());
  }
}

}  // namespace conclave::test
