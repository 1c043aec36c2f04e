/// Copies of the whole state that clients read in pieces, and when revisions came.
#include "bench.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;
using namespace conclave::engine::test;

namespace {

/// One member, and its snapshot store played by the test.
class OneCopied {
 public:
  OneCopied() {
    bench.elect();
    bench.write(0, "put a x");
    bench.run(milliseconds(50));
  }
  void read_piece(std::uint64_t offset, const std::string& bytes, std::uint64_t total = 6) {
    const auto& core = node().engine->core();
    raft::SnapshotChunk chunk{Term(), {{core.term(), Index(3)}, core.membership(), total}, offset, Bytes(bytes), false};
    answer(std::move(chunk));
  }
  void answer(std::optional<raft::SnapshotChunk> chunk) {
    node().engine->deliver(SnapshotChunkRead{MemberId(77), std::move(chunk)});
    bench.settle();
  }
  RequestId ask(std::uint64_t offset, Revision revision = {}) {
    const RequestId request = bench.ask(0, CopyRequest{77, offset, revision});
    bench.settle();
    return request;
  }
  [[nodiscard]] std::string piece(RequestId request) {
    const ReplyBody* reply = bench.reply(0, request);
    const auto* got = reply == nullptr ? nullptr : std::get_if<CopyPiece>(reply);
    return got == nullptr
               ? "none"
               : std::to_string(got->offset) + "/" + std::to_string(got->total_bytes) + " " + std::string(got->bytes.view());
  }
  Bench::Node& node() { return bench[0]; }
  std::vector<raft::SnapshotRead>& reads() { return node().snapshots.reads; }

  Bench bench{1};
};

}  // namespace

TEST_CASE("a copy holds all that was acknowledged before it was asked for, and is read piece by piece") {
  OneCopied member;
  const RequestId first = member.ask(0);
  REQUIRE(member.reads().size() == 1);
  CHECK(member.reads()[0].at_least == member.node().engine->machine().applied());
  CHECK_FALSE(member.reads()[0].meta.has_value());
  member.read_piece(0, "abcd");
  CHECK(member.piece(first) == "0/6 abcd");
  const RequestId second = member.ask(4);
  REQUIRE(member.reads().size() == 2);
  CHECK(member.reads()[1].meta.has_value());
  member.read_piece(4, "ef");
  CHECK(member.piece(second) == "4/6 ef");
  CHECK(member.node().snapshots.released.empty());
  CHECK(member.piece(member.ask(6)) == "6/6 ");
  CHECK(member.node().snapshots.released == std::vector{MemberId(77)});
  CHECK(member.bench.refusal(0, member.ask(4)) == Errc::cancelled);
}

TEST_CASE("a copy outlives the connection that asked for it, and goes when nobody asks for a minute") {
  OneCopied member;
  member.ask(0);
  member.node().engine->deliver(ClientClosed{Bench::connection});
  member.node().engine->deliver(ClientConnected{Bench::connection, ""});
  member.bench.settle();
  const RequestId again = member.ask(0);
  CHECK(member.reads().size() == 1);
  member.read_piece(0, "abcd");
  CHECK(member.piece(again) == "0/6 abcd");
  member.bench.run(seconds(59));
  CHECK(member.node().snapshots.released.empty());
  member.bench.run(seconds(2));
  CHECK(member.node().snapshots.released == std::vector{MemberId(77)});
}

TEST_CASE("an image that cannot be made yet is asked for again, and in the end the client is told") {
  OneCopied member;
  const RequestId request = member.ask(0);
  member.answer(std::nullopt);
  CHECK(member.reads().size() == 1);
  member.bench.run(milliseconds(150));
  CHECK(member.reads().size() == 2);
  CHECK(member.bench.reply(0, request) == nullptr);
  for (int i = 0; i < 200 && member.bench.reply(0, request) == nullptr; ++i) {
    member.answer(std::nullopt);
    member.bench.run(milliseconds(100));
  }
  CHECK(member.bench.refusal(0, request) == Errc::no_space);
}

TEST_CASE("a copy waits for the revision that it is to have") {
  OneCopied member;
  const Revision next = member.node().engine->machine().revision().next();
  member.ask(0, next);
  CHECK(member.reads().empty());
  member.bench.write(0, "put a y");
  member.bench.run(milliseconds(200));
  CHECK(member.reads().size() == 1);
}

TEST_CASE("when revisions came is asked of the store") {
  Bench bench(1);
  bench.elect();
  const RequestId request = bench.ask(0, TimesRequest{Revision(4)});
  bench.settle();
  REQUIRE(bench[0].state.times_reads.size() == 1);
  CHECK(bench[0].state.times_reads[0].second == Revision(4));
  bench[0].engine->deliver(TimesRead{bench[0].state.times_reads[0].first, {{1000, Revision(3)}}, true});
  bench.settle();
  const ReplyBody* reply = bench.reply(0, request);
  REQUIRE(reply != nullptr);
  CHECK(std::get<TimesReply>(*reply).rows == std::vector<RevisionTime>{{1000, Revision(3)}});
}
