/// A member whose disk was rolled back, and its leader.
#include "conclave/raft/log_loss.hpp"

#include "conclave/test/catch.hpp"
#include "interaction_bench.hpp"

namespace conclave::raft::test {
namespace {

Heartbeat heartbeat_with_commit(std::uint64_t term, std::uint64_t commit) { return {Term(term), Index(commit), 1, {}}; }

/// What a member with an empty log sends when it hears that it has acknowledged entry 1.
AppendReply loss_report_in(Term term) {
  Bench lost;
  lost.step(2, heartbeat_with_commit(term.value(), 1));
  lost.settle();
  return lost.sent<AppendReply>().at(0).second;
}

}  // namespace

TEST_CASE("a member that lacks what it acknowledged neither votes, campaigns, appends nor confirms a leader") {
  Bench bench({.log_terms = {1, 2}, .term = 2});
  bench.step(2, heartbeat_with_commit(2, 5));
  bench.settle();
  CHECK(log_loss(bench.core()) == LogLoss{Index(5), Index(2), false});
  CHECK(bench.sent<HeartbeatReply>().empty());
  bench.forget_sent();
  bench.tick(100);
  bench.core().campaign();
  bench.step(3, VoteRequest{Term(3), at(2, 9), true, false});
  bench.step(3, VoteRequest{Term(3), at(2, 9), false, true});
  bench.step(2, TimeoutNow{Term(2)});
  bench.step(2, AppendRequest{Term(2), at(2, 2), {bench_entry(2, 3)}, Index(3), {}});
  bench.step(2, heartbeat_with_commit(2, 5));
  bench.settle();
  CHECK(bench.outbox().empty());
  CHECK(bench.status().last == Index(2));
  CHECK(bench.applied.empty());
}

TEST_CASE("a member helps to elect only a log that reaches the end of its backup") {
  const std::uint64_t known_commit = GENERATE(2U, 3U, 4U);
  CAPTURE(known_commit);
  Bench bench({.log_terms = {1, 2}, .term = 2, .known_commit = known_commit});
  bench.tick(100);
  bench.settle();
  CHECK(bench.sent<VoteRequest>().empty() == (known_commit > 2));
  for (const bool pre_vote : {true, false}) {
    bench.forget_sent();
    bench.step(3, VoteRequest{Term(3), at(2, 3), pre_vote, false});
    bench.settle();
    CHECK(bench.sent<VoteReply>().at(0).second.granted == (known_commit <= 3));
  }
}

TEST_CASE("a member does not continue its committed entries with those of a rolled-back quorum") {
  Bench bench({.log_terms = {1, 1, 1}, .term = 1});
  bench.step(2, heartbeat_with_commit(1, 3));
  bench.settle();
  const bool is_rolled_back = GENERATE(false, true);
  const std::uint64_t term = is_rolled_back ? 2 : 1;
  bench.step(3, AppendRequest{Term(2), at(1, 1), {bench_entry(term, 2), bench_entry(term, 3), bench_entry(2, 4)}, Index(4), {}});
  bench.settle();
  CHECK(log_loss(bench.core()).has_value() == is_rolled_back);
  CHECK(bench.status().committed == Index(is_rolled_back ? 3 : 4));
}

TEST_CASE("a member notices a rolled-back quorum by entries that its own log no longer has") {
  Bench bench({.log_terms = {1, 1, 1}, .term = 1});
  bench.step(2, heartbeat_with_commit(1, 3));
  bench.settle();
  bench.core().compact(at(1, 3));
  const bool is_rolled_back = GENERATE(false, true);
  bench.step(3, AppendRequest{Term(2), at(1, 1), {bench_entry(is_rolled_back ? 2 : 1, 2)}, Index(1), {}});
  bench.settle();
  CHECK(log_loss(bench.core()).has_value() == is_rolled_back);
  CHECK(bench.sent<AppendReply>().at(0).second.accepted != is_rolled_back);
}

TEST_CASE("a member with a lost log is replaceable only if a leader outlasts its silence") {
  Bench bench({.log_terms = {1}, .term = 1});
  bench.step(2, heartbeat_with_commit(1, 5));
  bench.tick(15);
  bench.step(2, heartbeat_with_commit(1, 5));
  bench.tick(100);
  CHECK_FALSE(log_loss(bench.core()).value().replaceable);
  bench.step(3, heartbeat_with_commit(2, 0));
  CHECK(log_loss(bench.core()).value().replaceable);
}

TEST_CASE("a rolled-back log with a deposed leader's entries does not commit them") {
  Bench bench({.log_terms = {1, 1, 1, 1}, .term = 1});
  bench.step(2, heartbeat_with_commit(2, 3));
  bench.settle();
  CHECK(bench.applied.empty());
  bench.step(2, AppendRequest{Term(2), at(2, 3), {bench_entry(2, 4)}, Index(3), {}});
  bench.settle();
  CHECK(log_loss(bench.core()).has_value());
  CHECK(bench.applied.empty());
}

TEST_CASE("late messages and a new leader are no sign of a lost log") {
  Bench bench({.log_terms = {2, 2, 2}, .term = 2});
  bench.step(2, heartbeat_with_commit(2, 3));
  bench.step(2, heartbeat_with_commit(2, 1));
  bench.step(2, AppendRequest{Term(2), at(2, 7), {}, Index(7), {}});  // overtook the entries before it
  bench.step(3, heartbeat_with_commit(1, 9));
  bench.step(3, heartbeat_with_commit(3, 0));
  bench.step(3, AppendRequest{Term(3), at(3, 9), {}, Index(9), {}});
  bench.settle();
  CHECK_FALSE(log_loss(bench.core()).has_value());
  CHECK(bench.status().committed == Index(3));
}

TEST_CASE("a leader does not count acknowledgements that their sender has lost") {
  Bench bench({.voters = {1, 2, 3, 4, 5}});
  bench.become_established_leader();
  const Index index = bench.core().propose(Bytes("x")).value().index;
  bench.settle();
  bench.acknowledge(2, index.value());
  bench.step(2, loss_report_in(bench.core().term()));
  bench.acknowledge(3, index.value());
  CHECK(bench.status().committed < index);
  bench.step(3, AppendReply{bench.core().term(), false, Index(), {}});  // the answer to a message of an old term
  bench.acknowledge(4, index.value());
  CHECK(bench.status().committed == index);
}

}  // namespace conclave::raft::test
