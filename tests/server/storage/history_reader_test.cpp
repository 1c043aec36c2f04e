/// What a watch reads from the history, against a plain scan, and the work that
/// it takes.
#include "history_reader.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::storage::watched {
namespace {

using Kind = mvcc::KeySelector::Kind;

constexpr engine::HistoryLimits small_steps{32 << 10, 32 << 10};

/// A writer that gets history and no other rows.
class History {
 public:
  History() {
    meta_.machine_version = mvcc::machine_version_max;
    open({});
  }

  /// One revision. With `erases`, it deletes those of the keys that exist, and
  /// puts the others.
  void change(const std::set<std::string>& keys, std::size_t value_bytes = 10, bool erases = false) {
    meta_.revision = meta_.revision.next();
    mvcc::EventBatch batch{meta_.revision, {}};
    for (const std::string& key : keys) {
      mvcc::KeyValuePtr& current = current_[key];
      mvcc::Event& event = batch.events.emplace_back();
      event.prev = std::exchange(current, nullptr);
      if (erases && event.prev) {
        event.kind = mvcc::EventKind::erase;
        event.kv = mvcc::make_key_value(key, "", {{}, meta_.revision, 0, {}});
      } else {
        event.kv = current = mvcc::make_key_value(key, std::string(value_bytes, 'v'), {meta_.revision, meta_.revision, 1, {}});
      }
    }
    all_.push_back(std::make_shared<const mvcc::EventBatch>(std::move(batch)));
    hand_over(mvcc::HistoryRow{meta_.revision, {all_.back()}});
  }

  void compact(std::uint64_t revision) {
    meta_.compacted = Revision(revision);
    hand_over(mvcc::HistoryErase{meta_.compacted});
  }

  void write(std::size_t chunks = SIZE_MAX) {
    for (; chunks > 0 && !writer_->clean(); --chunks) REQUIRE(writer_->write_chunk().has_value());
  }

  /// The part of the index that was in memory is lost.
  void restart() {
    write();
    REQUIRE(table().flush().has_value());
    writer_.reset();
    open(meta_);
  }

  /// Reads as the engine does, and requires the events of a plain scan.
  HistoryCost read(const mvcc::WatchSpec& wanted, std::uint64_t from, std::uint64_t to,
                   engine::HistoryLimits limits = small_steps) {
    CAPTURE(wanted.begin, wanted.end, from, to);
    HistoryCost cost;
    std::vector<Seen> seen;
    for (Revision next(from); next <= Revision(to);) {
      const auto answer = read_history(*writer_, 1, wanted, next, Revision(to), limits, &cost);
      REQUIRE(answer.has_value());
      REQUIRE((answer->rest ? answer->batches.size() == 1 : answer->covered >= next));
      REQUIRE(answer->covered <= Revision(to));
      for (const auto& batch : answer->batches) note(*batch, wanted, seen);
      next = answer->rest ? answer->batches.back()->revision : answer->covered.next();
      limits.start = answer->rest.value_or(engine::EventPosition{});
    }
    std::vector<Seen> expected;
    for (std::uint64_t revision = from; revision <= to; ++revision) note(*all_[revision - 1], wanted, expected);
    REQUIRE(seen.size() == expected.size());
    REQUIRE((seen == expected));
    return cost;
  }

  [[nodiscard]] StateTable& table() { return writer_->table(); }
  [[nodiscard]] std::uint64_t oldest() const { return std::max<std::uint64_t>(meta_.compacted.value(), 1); }
  [[nodiscard]] std::uint64_t newest() const { return meta_.revision.value(); }

 private:
  /// With the digests of the version and of the previous one.
  using Seen = std::tuple<Revision, mvcc::EventKind, std::uint64_t, std::uint64_t>;

  static void note(const mvcc::EventBatch& batch, const mvcc::WatchSpec& wanted, std::vector<Seen>& seen) {
    for (const mvcc::Event& event : mvcc::filtered(batch, wanted))
      seen.emplace_back(batch.revision, event.kind, event.kv->digest(),
                        wanted.want_previous && event.prev ? event.prev->digest() : 0);
  }

  void open(const mvcc::MetaRow& on_disk) {
    auto opened = StateTable::open(*connection_, 1);
    REQUIRE(opened.has_value());
    writer_.emplace(std::move(*opened), on_disk, std::size_t{256} << 10);
  }

  void hand_over(mvcc::Change row) {
    meta_.applied = meta_.applied.next();
    writer_->hand_over({meta_, {std::move(row)}});
    writer_->set_durable(meta_.applied);
    writer_->merge();
  }

  conclave::test::ScratchDir directory_;
  NullLogSink log_;
  std::unique_ptr<WtConnection> connection_ = WtConnection::open(directory_.path(), "create,cache_size=16MB", log_).value();
  std::optional<StateWriter> writer_;
  mvcc::MetaRow meta_;
  std::map<std::string, mvcc::KeyValuePtr> current_;
  std::vector<mvcc::EventBatchPtr> all_;
};

/// Low numbers are more frequent, so that there are busy and quiet keys and
/// prefixes.
std::string skewed_key(Prng& prng) {
  const std::string folder = std::to_string(prng.below(1 + prng.below(1 + prng.below(10))));
  return folder + "/" + std::to_string(prng.below(prng.chance(1, 2) ? 3 : 5000));
}

void change_at_random(History& history, Prng& prng) {
  if (prng.chance(1, 8)) {  // a revision of several parts
    std::set<std::string> keys;
    while (keys.size() < 2500) keys.insert(skewed_key(prng));
    return history.change(keys, 900, prng.chance(1, 2));
  }
  const std::string folder = prng.chance(1, 3) ? "5" : "";
  for (std::uint64_t count = prng.between(1, prng.chance(1, 3) ? 1500 : 5); count > 0; --count) {
    const std::set<std::string> keys{folder + skewed_key(prng), folder + skewed_key(prng)};
    const std::size_t bytes = prng.chance(1, 200) ? 3000 : 10;
    history.change(keys, bytes, prng.chance(1, 5));
  }
}

mvcc::WatchSpec any_watch(Prng& prng) {
  mvcc::WatchSpec wanted{static_cast<Kind>(prng.below(4)),
                         skewed_key(prng),
                         skewed_key(prng),
                         prng.chance(1, 4),
                         prng.chance(1, 4),
                         prng.chance(1, 2)};
  if (wanted.kind == Kind::prefix) wanted.begin = wanted.begin.substr(0, prng.below(5));
  return wanted;
}

}  // namespace

TEST_CASE("a watch reads the events of a plain scan, wherever the history lies") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U);
  Prng prng(seed);
  History history;
  for (int step = 0; step < 80; ++step) {
    CAPTURE(seed, step);
    change_at_random(history, prng);
    if (prng.chance(1, 15)) history.compact(prng.between(history.oldest(), history.newest()));
    if (prng.chance(1, 12)) history.restart();
    history.write(prng.below(3));
    if (prng.chance(1, 2)) REQUIRE(history.table().index_some(prng.between(1, 2 << 20)).has_value());
    if (prng.chance(1, 6)) REQUIRE(history.table().seal_index().has_value());
    for (int watch = 0; watch < 4; ++watch) {
      const std::uint64_t from = prng.between(history.oldest(), history.newest());
      const std::uint64_t to = prng.chance(1, 2) ? history.newest() : prng.between(from, history.newest());
      const engine::HistoryLimits limits{prng.between(1, 100'000), prng.between(50'000, 1'500'000)};
      history.read(any_watch(prng), from, to, limits);
    }
  }
}

TEST_CASE("a watch reads little more of the history than it receives") {
  constexpr std::uint64_t filled = 20'000;
  constexpr std::uint64_t changes = 100'000;
  constexpr std::size_t row_events = 128;
  History history;
  for (std::uint64_t i = 1; i <= changes; ++i)
    history.change({(i % 10'000 == 5    ? "rare/"
                     : i <= filled      ? "filled/"
                     : i / 300 % 2 == 0 ? "bursts/"
                                        : "other/") +
                    std::to_string(i)});
  const bool is_written = GENERATE(false, true);
  CAPTURE(is_written);
  if (is_written) history.write();
  history.read({Kind::prefix, "first/", ""}, 1,
               changes);  // it sorts what is in memory

  for (const mvcc::WatchSpec& quiet :
       {mvcc::WatchSpec{Kind::single, "g", ""}, {Kind::prefix, "g", ""}, {Kind::range, "g", "h"}, {Kind::from, "s", ""}}) {
    const HistoryCost cost = history.read(quiet, 1, changes);
    CHECK(cost.events == 0);
    CHECK(cost.comparisons < changes / 40);
  }

  const HistoryCost rare = history.read({Kind::prefix, "rare/", ""}, 1, changes);
  CHECK(rare.events <= 10 * row_events);
  CHECK(rare.comparisons < changes / 10);

  const HistoryCost quiet_since_filled = history.read({Kind::prefix, "filled/", ""}, filled + 1, changes);
  CHECK(quiet_since_filled.events < filled / 2);
  CHECK(quiet_since_filled.comparisons < 3 * filled);

  const HistoryCost just_behind = history.read({Kind::prefix, "", ""}, changes - 3, changes);
  CHECK(just_behind.events <= 2 * row_events);
  CHECK(just_behind.comparisons <= 1024);

  // Each takes hundreds of steps. A search of all its keys in each step would
  // make 100 comparisons or more for each change.
  for (const char* busy : {"", "bursts/"}) {
    const HistoryCost cost = history.read({Kind::prefix, busy, ""}, 1, changes);
    CHECK(cost.events < changes * 3 / 2);
    CHECK(cost.comparisons < 8 * changes);
  }
}

TEST_CASE("what the index remembers of searches without a result hides no key") {
  History history;
  for (int i = 1001; i < 1600; i += 2) history.change({std::to_string(i)});
  for (int i = 0; i < 5000; ++i) history.change({"hot"});
  history.write();
  REQUIRE(history.table().seal_index().has_value());
  for (const int first : {1000, 1001}) {
    for (int i = first; i <= 1600; i += 2) history.read({Kind::single, std::to_string(i), ""}, 1, 400);
  }
  for (const char* beside : {"g", "i"}) CHECK(history.read({Kind::prefix, beside, ""}, 1, history.newest()).events == 0);
  CHECK(history.read({Kind::prefix, "h", ""}, 301, history.newest()).comparisons <= 1024);  // one search for all its steps
}

}  // namespace conclave::storage::watched
