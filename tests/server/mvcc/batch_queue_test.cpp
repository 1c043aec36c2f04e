#include "conclave/mvcc/batch_queue.hpp"

#include <memory>
#include <string>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::mvcc::queued {
namespace {

Event event_of(const std::string& key, bool erases = false) {
  return {erases ? EventKind::erase : EventKind::put, EventCause::request, make_key_value(key, "", {}), nullptr};
}

/// Requires the batches of a plain scan, and returns the number of comparisons.
std::size_t search_all(const BatchQueue& queue, const WatchSpec& wanted, Revision from, std::size_t count_max) {
  std::vector<EventBatchPtr> expected;
  for (const EventBatchPtr& batch : queue.batches()) {
    if (batch->revision >= from && !filtered(*batch, wanted).empty()) expected.push_back(batch);
  }
  std::vector<EventBatchPtr> batches;
  std::size_t comparisons = 0;
  while (from <= queue.batches().back()->revision) {
    const BatchQueue::Found found = queue.find(wanted, from, count_max);
    REQUIRE(found.next > from);
    from = found.next;
    comparisons += found.comparisons;
    batches.insert(batches.end(), found.batches.begin(), found.batches.end());
  }
  REQUIRE((batches == expected));
  REQUIRE(queue.find(wanted, from, count_max).next == from);
  return comparisons;
}

}  // namespace

TEST_CASE("a search of batches in memory equals a plain scan while batches come and go") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U);
  CAPTURE(seed);
  Prng prng(seed);
  const auto any_key = [&] { return std::to_string(prng.below(2000)); };
  BatchQueue queue;
  Revision revision(1);
  for (int step = 0; step < 200; ++step) {
    if (prng.chance(1, 8)) {
      for (std::uint64_t count = prng.between(0, queue.batches().size()); count > 0; --count) queue.pop_oldest();
    }
    for (std::uint64_t count = prng.between(1, 200); count > 0; --count) {
      if (prng.chance(4, 5)) revision = revision.next();  // or else it is a further part
      EventBatch batch{revision, {}};
      for (std::uint64_t events = prng.between(1, prng.chance(1, 200) ? 1000 : 3); events > 0; --events) {
        const std::string key = any_key();
        batch.events.push_back(event_of(key, prng.chance(1, 20)));
      }
      queue.push(std::make_shared<const EventBatch>(std::move(batch)));
    }
    for (int watch = 0; watch < 8; ++watch) {
      const WatchSpec wanted{static_cast<KeySelector::Kind>(prng.below(4)), any_key(), any_key(), prng.chance(1, 4),
                             prng.chance(1, 4)};
      const Revision from(prng.between(queue.batches().front()->revision.value(), revision.value()));
      search_all(queue, wanted, from, prng.between(1, 64));
    }
  }
}

TEST_CASE("only the first quiet watch looks at all batches in memory, and a busy watch sorts nothing") {
  constexpr std::size_t changes = 60'000;
  BatchQueue queue;
  for (std::size_t i = 1; i <= changes; ++i)
    queue.push(
        std::make_shared<const EventBatch>(EventBatch{Revision(i), {event_of((i % 2 == 0 ? "a" : "z") + std::to_string(i))}}));
  constexpr auto by_prefix = KeySelector::Kind::prefix;
  CHECK(search_all(queue, {by_prefix, "a", ""}, Revision(1), 3) == changes);
  CHECK(queue.find({by_prefix, "m", ""}, Revision(1), 64).comparisons < 10'000);  // one step is short
  search_all(queue, {by_prefix, "m", ""}, Revision(1), 64);
  CHECK(search_all(queue, {by_prefix, "n", ""}, Revision(7), 64) < changes / 30);
  CHECK(search_all(queue, {by_prefix, "a", "", true}, Revision(7), 64) < changes / 30);
}

}  // namespace conclave::mvcc::queued
