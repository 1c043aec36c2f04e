/// Pieces of the log that follow each other, whoever ships them.
#include "conclave/backup/segment.hpp"

#include "conclave/backup/file_names.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::backup;

namespace {

constexpr HistoryId history{ClusterId(7), TimelineId(9)};

std::vector<raft::EntryPtr> entries_of(std::uint64_t from, std::uint64_t to) {
  std::vector<raft::EntryPtr> entries;
  for (std::uint64_t index = from; index <= to; ++index) {
    raft::Entry entry{{Term(2), Index(index)}, raft::NoOp{}};
    if (index % 3 != 0) entry.body = Bytes("batch " + std::to_string(index));
    entries.push_back(std::make_shared<const raft::Entry>(std::move(entry)));
  }
  return entries;
}

}  // namespace

TEST_CASE("a segment gives its entries back, and each goes on where the one before ended") {
  LogEnd end{{Term(1), Index(4)}, 0};
  const auto first = read_segment(make_segment(history, entries_of(5, 9), {1000, 20}, end));
  REQUIRE(first.has_value());
  CHECK(end.last == raft::EntryId{Term(2), Index(9)});
  CHECK(first->history == history);
  CHECK(first->time.made == 1000);
  CHECK(first->time.stamp == 20);
  REQUIRE(first->entries.size() == 5);
  for (std::size_t i = 0; i < 5; ++i) CHECK(*first->entries[i] == *entries_of(5, 9)[i]);
  const auto second = read_segment(make_segment(history, entries_of(10, 11), {}, end));
  REQUIRE(second.has_value());
  CHECK(second->previous == first->checksums.back());
}

TEST_CASE("another leader that ships the same entries gives them the same checksums") {
  LogEnd one{{Term(1), Index(4)}, 77};
  LogEnd other = one;
  (void)make_segment(history, entries_of(5, 9), {1, 1}, one);
  (void)make_segment(history, entries_of(5, 6), {2, 2}, other);
  (void)make_segment(history, entries_of(7, 9), {3, 3}, other);
  CHECK(one == other);
}

TEST_CASE("a damaged segment is no segment") {
  LogEnd end{};
  const std::string good = make_segment(history, entries_of(1, 4), {}, end);
  for (std::size_t at = 0; at < good.size(); ++at) {
    std::string damaged = good;
    damaged[at] = static_cast<char>(damaged[at] ^ 4);
    CAPTURE(at);
    CHECK_FALSE(read_segment(damaged).has_value());
  }
  CHECK_FALSE(read_segment("").has_value());
}

TEST_CASE("names of files say what is in them, and sort as that does") {
  const SegmentName segment{Index(0x1234), Term(9)};
  CHECK(text_of(segment) == "log-0000000000001234-0000000000000009");
  CHECK(parse_segment_name(text_of(segment)) == segment);
  const SnapshotPartName part{Index(10), 3};
  CHECK(parse_snapshot_part_name(text_of(part)) == part);
  const SnapshotPartName last{Index(10), 4, SnapshotPartName::End{Revision(99), 1'700'000'000'000}};
  CHECK(parse_snapshot_part_name(text_of(last)) == last);
  CHECK(text_of(part) < text_of(last));
  for (const char* const other : {"", "log-", "log-12", "copy-0000000000000001", "log-0000000000001234-0000000000000009x",
                                  ".DS_Store", "log-000000000000123g-0000000000000009"}) {
    CHECK_FALSE(parse_segment_name(other).has_value());
    CHECK_FALSE(parse_snapshot_part_name(other).has_value());
  }
}

TEST_CASE("a segment's name holds its range, and whether it was merged") {
  const SegmentName small{Index(0x10), Term(), true, Index(0x1f)}, merged{Index(0x10), Term(), false, Index(0xff), true};
  CHECK(text_of(small) == "log-0000000000000010-800000000000001f-anew");
  CHECK(text_of(merged) == "log-0000000000000010-c0000000000000ff");
  CHECK(parse_segment_name(text_of(small)) == small);
  CHECK(parse_segment_name(text_of(merged)) == merged);
  CHECK_FALSE(parse_segment_name("log-0000000000000010-800000000000000f").has_value());
  CHECK(parse_claim_name(claim_name(history)) == history);
}

TEST_CASE("a merged segment keeps the checksums and the times of its sources") {
  LogEnd end{{Term(1), Index(4)}, 77};
  std::vector<Segment> sources;
  // The cluster had no leader for a minute before the third one.
  sources.push_back(read_segment(make_segment(history, entries_of(5, 6), {101'000, 1'000}, end)).value());
  sources.push_back(read_segment(make_segment(history, entries_of(7, 9), {102'010, 2'000}, end)).value());
  sources.push_back(read_segment(make_segment(history, entries_of(10, 11), {163'000, 3'000}, end)).value());
  const Segment merged = read_segment(merge_segments(sources).value()).value();
  CHECK(merged.entries.size() == 7);
  CHECK(merged.previous == 77);
  CHECK(merged.checksums.back() == end.checksum);
  CHECK(merged.time.committed(Index(5), cluster_time_from_millis(900)) == 100'910);
  CHECK(merged.time.committed(Index(9), cluster_time_from_millis(1'900)) == 101'910);
  CHECK(merged.time.committed(Index(10), cluster_time_from_millis(2'900)) == 162'900);

  LogEnd restarted{{Term(2), Index(9)}, 0};
  sources.back() = read_segment(make_segment(history, entries_of(10, 11), {}, restarted)).value();
  CHECK_FALSE(merge_segments(sources).has_value());
  sources.erase(sources.begin() + 1);
  CHECK_FALSE(merge_segments(sources).has_value());
}
