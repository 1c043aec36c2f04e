/// The past as the real storage gives it back, against a model, with values that are stored by reference.
#include <map>
#include <string>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"
#include "scenario.hpp"
#include "wired_tiger_medium.hpp"

namespace conclave::contract {
namespace {

using KeysAt = std::map<std::string, std::string>;

class PastModel {
 public:
  explicit PastModel(std::uint64_t seed) : prng_(seed) {}

  void step() {
    const std::uint64_t kind = prng_.below(40);
    if (kind == 0) compact();
    if (kind == 1 || kind == 2) checkpointed_ = driver_.checkpoint().applied.index.value();
    if (kind == 3) restart();
    if (kind == 4) erase("k" + std::to_string(prng_.below(4)));
    if (kind == 5 && past_.size() > 1 && prng_.chance(1, 3)) driver_.raise_version();
    if (kind > 5 && kind < 12) erase(any_key());
    if (kind >= 12) put();
    driver_.allow_all();
    if (past_.size() < 2) return;
    const std::uint64_t at = prng_.between(compacted_, past_.size() - 1);
    check_overlay(at, prng_.between(at, past_.size() - 1));
    if (at + 1 < past_.size()) check_history(at + 1);
  }

 private:
  std::string any_key() { return "k" + std::to_string(prng_.below(4)) + "/" + std::to_string(prng_.below(8)); }

  void put() {
    std::vector<std::pair<std::string, std::string>> pairs;
    for (std::uint64_t count = prng_.between(1, 6); count > 0; --count) {
      const std::size_t size = prng_.chance(1, 12) ? 400'000 : prng_.chance(1, 2) ? prng_.between(1000, 1050) : prng_.below(20);
      pairs.emplace_back(any_key(), std::to_string(past_.size()) + std::string(size, 'v'));
      past_.push_back(past_.back());
      past_.back()[pairs.back().first] = summary(pairs.back().second);
    }
    driver_.put(pairs);
  }

  void erase(const std::string& prefix) {
    KeysAt left = past_.back();
    if (std::erase_if(left, [&](const auto& row) { return row.first.starts_with(prefix); }) != 0) past_.push_back(left);
    driver_.erase_prefix(prefix);
  }

  void compact() {
    compacted_ = prng_.between(compacted_, past_.size() - 1);
    driver_.compact(compacted_);
  }

  void restart() {
    const std::uint64_t applied = driver_.applied();
    prng_.chance(1, 2) ? member_.crash() : member_.close();
    member_.open();
    driver_.restart(checkpointed_, applied);
  }

  static std::string summary(ByteView value) { return std::string(value.substr(0, 12)) + "/" + std::to_string(value.size()); }

  void check_overlay(std::uint64_t at, std::uint64_t until) {
    CAPTURE(at, until);
    mvcc::OverlayQuery query{{prng_.chance(1, 2) ? any_key() : "", std::nullopt}, Revision(at), Revision(until)};
    if (prng_.chance(1, 2)) query.keys.end = any_key();
    const auto selected = [&](KeysAt keys) {
      std::erase_if(keys, [&](const auto& row) { return !query.keys.contains(row.first); });
      return keys;
    };
    const KeysAt then = selected(past_[at]);
    KeysAt corrected = selected(past_[until]);
    query.want = mvcc::OverlayQuery::Want::growth;
    member_.state().read_overlay(1, query);
    CHECK(member_.wait<engine::OverlayRead>().overlay.growth == std::ssize(corrected) - std::ssize(then));

    query.want = mvcc::OverlayQuery::Want::values;
    query.rows_max = prng_.between(1, 40);
    query.bytes_max = prng_.chance(1, 2) ? 3000 : 4 << 20;
    for (std::optional<std::string> next = query.keys.begin; next;) {
      query.keys.begin = *next;
      member_.state().read_overlay(2, query);
      const auto read = member_.wait<engine::OverlayRead>();
      REQUIRE_FALSE(read.compacted);
      CHECK(read.overlay.rows.size() <= query.rows_max);
      for (const auto& [key, kv] : read.overlay.rows) kv ? void(corrected[key] = summary(kv->value())) : void(corrected.erase(key));
      next = read.overlay.cut_at;
      REQUIRE((!next || *next > query.keys.begin));
    }
    CHECK(corrected == then);
  }

  /// The events of some keys lead from one state to the other, and each names the value that it replaces.
  void check_history(std::uint64_t from) {
    CAPTURE(from);
    mvcc::WatchSpec wanted;
    wanted.kind = prng_.chance(1, 2) ? mvcc::KeySelector::Kind::single : mvcc::KeySelector::Kind::prefix;
    wanted.begin = any_key().substr(0, wanted.kind == mvcc::KeySelector::Kind::single ? 4 : 2);
    wanted.want_previous = true;
    const Revision to(std::min<std::uint64_t>(past_.size() - 1, from + 60));
    KeysAt keys = past_[from - 1];
    engine::EventPosition start;
    for (Revision next(from); next <= to;) {
      member_.state().read_history(3, wanted, next, to, {prng_.between(1, 5000), prng_.between(1, 5000), start});
      const auto read = member_.wait<engine::HistoryRead>();
      REQUIRE((read.rest ? read.batches.size() == 1 : read.covered >= next));
      for (const auto& batch : read.batches) {
        REQUIRE(batch->revision >= std::exchange(next, batch->revision.next()));
        for (const mvcc::Event& event : batch->events) replay(event, keys);
      }
      next = read.rest ? read.batches.back()->revision : read.covered.next();
      start = read.rest.value_or(engine::EventPosition{});
    }
    KeysAt expected = past_[to.value()];
    for (KeysAt* const state : {&keys, &expected})
      std::erase_if(*state, [&](const auto& row) { return !row.first.starts_with(wanted.begin); });
    CHECK(keys == expected);
  }

  static void replay(const mvcc::Event& event, KeysAt& keys) {
    const std::string key(event.kv->key());
    CHECK((event.prev ? summary(event.prev->value()) : "") == keys[key]);
    keys[key] = summary(event.kv->value());
    if (event.kind == mvcc::EventKind::erase) keys.erase(key);
  }

  Prng prng_;
  Member member_{make_wired_tiger_medium};
  Driver driver_{member_};
  std::vector<KeysAt> past_{1};  // by revision
  std::uint64_t compacted_ = 0;
  std::uint64_t checkpointed_ = 0;
};

}  // namespace

TEST_CASE("overlays and history equal a model, across compaction, checkpoints, crashes and a new machine version") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    PastModel model(seed);
    for (int step = 0; step < 300; ++step) model.step();
  }
}

TEST_CASE("pages that were read ahead have the versions of their own revision, whichever pages a member gets") {
  constexpr std::uint64_t keys = 400, page = 20, rounds = 3;
  const auto key = [](std::uint64_t number) { return "k" + std::to_string(1000 + number); };
  const auto value = [](std::uint64_t round, std::uint64_t number) {
    return std::to_string(round) + "/" + std::to_string(number) + std::string(number % 3 == 0 ? 10 : 2000, 'v');
  };
  Member member(make_wired_tiger_medium);
  Driver driver(member);
  driver.raise_version();
  std::vector<Revision> ends;
  for (std::uint64_t round = 0; round < rounds; ++round) {
    for (std::uint64_t number = 0; number < keys; ++number) driver.put({{key(number), value(round, number)}});
    ends.push_back(driver.machine().revision());
  }
  static_cast<void>(driver.checkpoint());
  const auto ask = [&](std::uint64_t begin, std::uint64_t end, std::uint64_t round, mvcc::OverlayQuery::Want want) {
    member.state().read_overlay(1, {{key(begin), key(end)}, ends[round], ends.back(), want});
    return member.wait<engine::OverlayRead>().overlay;
  };
  Prng prng(1);
  for (std::uint64_t list = 0, round = 0; list < 12; ++list) {
    const std::uint64_t stride = page * (1 + list % 3);
    for (std::uint64_t begin = 0; begin + page <= keys; begin += stride) {
      if (prng.chance(1, 4)) round = 1 - round;  // another list asks for the very page that was guessed
      CAPTURE(stride, begin, round);
      const auto rows = ask(begin, begin + page, round, mvcc::OverlayQuery::Want::values).rows;
      REQUIRE(rows.size() == page);
      for (std::uint64_t i = 0; i < page; ++i)
        REQUIRE((rows[i].first == key(begin + i) && rows[i].second->value() == value(round, begin + i)));
      if (begin > 0 && stride > page) CHECK(ask(begin - stride + page, begin, round, mvcc::OverlayQuery::Want::growth).growth == 0);
    }
  }
}

TEST_CASE("a large value is written once, and its space comes back once it is compacted") {
  constexpr std::uint64_t mib = 1 << 20;
  Member member(make_wired_tiger_medium);
  Driver driver(member);
  driver.raise_version();
  const auto value = [](int round) { return std::string(mib, static_cast<char>('a' + round % 26)); };
  const std::uint64_t empty = driver.checkpoint().db_size;
  for (int round = 0; round < 200; ++round)
    driver.put({{round % 10 == 0 ? "stays " + std::to_string(round) : "changes", value(round)}});
  CHECK(driver.checkpoint().db_size - empty < 205 * mib);
  driver.compact(driver.machine().revision().value());
  static_cast<void>(driver.checkpoint());
  CHECK(driver.checkpoint().db_size - empty < 40 * mib);  // 21 values are live, and the newest file stays
  const std::uint64_t applied = driver.applied();
  member.crash();
  member.open();
  driver.restart(applied, applied);
  for (int round = 0; round < 200; round += 10) CHECK((driver.value("stays " + std::to_string(round)) == value(round)));
}

}  // namespace conclave::contract
