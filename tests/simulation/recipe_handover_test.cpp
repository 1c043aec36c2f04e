#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/partitions.hpp"
#include "conclave/recipes_core/work_queue.hpp"
#include "recipe_bench.hpp"

namespace conclave::sim {

using namespace recipes::core;

namespace {

PartitionMember::Self member_of(const LifePtr& life, const std::string& part, const std::string& id = {}) {
  return std::make_shared<PartitionMember>(life->hub, PartitionRequest{{"/g//"}, {part}, life->keeper, {}, seconds(60), id});
}

Task<Result<bool>> rest_for(Store& store, Duration span, int& terms) {
  ++terms;
  return pause(store, span, Call{});
}

}  // namespace

TEST_CASE("a member with another list of parts waits until a leaving member has given up its parts") {
  Bench bench;
  const auto old = member_of(bench.one, "all");
  AssignedPart part = bench.run(PartitionMember::next(old, Call{}));
  old->stop();
  bench.pass(seconds(1));
  const auto next = bench.begin(PartitionMember::next(member_of(bench.other, "half"), Call{}));
  bench.pass(seconds(5));
  CHECK_FALSE(next->has_value());
  part.place.reset();
  CHECK(bench.end(next).name == "half");
}

TEST_CASE("a member takes over from a predecessor with its id at once, and is not displaced in turn") {
  Bench bench;
  const AssignedPart before = bench.run(PartitionMember::next(member_of(bench.one, "p", "pod-0"), Call{}));
  const AssignedPart after =
      bench.run(PartitionMember::next(member_of(bench.other, "p", "pod-0"), Call{bench.other->store.now() + seconds(1)}));
  bench.pass(seconds(15));
  CHECK_FALSE(before.place->is_kept());
  CHECK(after.place->is_kept());
}

TEST_CASE("the items of a batch whose taker was lost come back one by one") {
  Bench bench;
  const WorkQueue queue(bench.one->hub, bench.one->keeper, "/q//");
  bench.run(queue.push_batch(std::vector<PushRequest>(6), Call{}));
  CHECK(bench.run(queue.take_batch(3, Duration::max(), Call{})).size() == 3);
  bench.pass(seconds(2));
  for (const std::size_t expected : {1U, 1U, 1U, 3U}) {
    const auto batch = bench.run(queue.take_batch(3, Duration::max(), Call{}));
    CHECK(batch.size() == expected);
    bench.run(WorkQueue::acknowledge_batch(batch, Call{}));
  }
}

TEST_CASE("a leader whose work returns while its lease is in jeopardy campaigns again") {
  Bench bench;
  int terms = 0;
  const LeaderLoop loop{
      "", [&](const PlacePtr&, const std::shared_ptr<Signal>&) { return rest_for(bench.other->store, seconds(1), terms); }};
  const auto led = bench.begin(lead(Election(bench.other->hub, bench.other->keeper, "/e//", ""), loop, Call{}));
  bench.pass(milliseconds(500));
  bench.pause_other(seconds(6));
  CHECK(bench.end(led));
  CHECK(terms == 2);
}

}  // namespace conclave::sim
