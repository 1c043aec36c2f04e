#include "conclave/backup/segment.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "conclave/base/assert.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/codec/log_codec.hpp"

namespace conclave::backup {
namespace {

constexpr std::size_t length_bytes = 4;
/// Clock offsets that differ by less are recorded as one.
constexpr std::int64_t offset_tolerance_millis = 50;

std::uint32_t length_at(ByteView bytes) { return get_little_endian<std::uint32_t>(bytes, 0); }

Unexpected bad_segment(const std::string& what) { return fail(Errc::corruption, what); }

Result<void> take_rows(ByteView rows, Segment& segment) {
  while (!rows.empty()) {
    if (rows.size() < length_bytes || rows.size() - length_bytes < length_at(rows)) return bad_segment("a log entry is truncated");
    const std::size_t size = length_at(rows);
    const auto row = codec::decode_entry(Bytes(std::string(rows.substr(length_bytes, size))));
    if (!row) return fail(row.error());
    if (segment.entries.empty()) {
      segment.previous = row->previous_checksum;
    } else if (row->previous_checksum != segment.checksums.back() ||
               row->entry->id.index != segment.entries.back()->id.index.next()) {
      return bad_segment("log entry " + to_string(row->entry->id.index) + " does not follow the previous entry");
    }
    segment.entries.push_back(row->entry);
    segment.checksums.push_back(row->checksum);
    rows.remove_prefix(length_bytes + size);
  }
  return segment.entries.empty() ? Result<void>(bad_segment("the log segment is empty")) : Result<void>();
}

codec::LogRow row_without_secret(const raft::Entry& entry, std::uint32_t previous_checksum) {
  if (!std::holds_alternative<raft::Membership>(entry.body)) return codec::encode_entry(entry, previous_checksum);
  raft::Entry cleaned = entry;
  std::get<raft::Membership>(cleaned.body).timeline.login_secret.clear();
  return codec::encode_entry(cleaned, previous_checksum);
}

Labels labels_of_time(const SegmentTime& time) {
  Labels labels{{"made", std::to_string(time.made)}, {"stamp", std::to_string(time.stamp)}};
  for (const SegmentTime::Offset& offset : time.earlier)
    labels["offsets"] += to_string(offset.last) + ":" + std::to_string(offset.millis) + ",";
  return labels;
}

SegmentTime time_in(const Labels& labels) {
  SegmentTime time{static_cast<std::int64_t>(number_in(labels, "made")), static_cast<std::int64_t>(number_in(labels, "stamp"))};
  const auto offsets = labels.find("offsets");
  if (offsets == labels.end()) return time;
  const char* const end = offsets->second.data() + offsets->second.size();
  for (const char* at = offsets->second.data(); at != end; ++at) {
    std::uint64_t last = 0;
    std::int64_t millis = 0;
    at = std::from_chars(at, end, last).ptr;
    if (at != end) at = std::from_chars(at + 1, end, millis).ptr;
    if (at == end) break;
    time.earlier.push_back({Index(last), millis});
  }
  return time;
}

SegmentTime merged_time(std::span<const Segment> segments) {
  SegmentTime time = segments.back().time;
  std::int64_t current = time.made - time.stamp;
  for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
    const std::int64_t offset = segment->time.made - segment->time.stamp;
    if (std::abs(offset - current) <= offset_tolerance_millis) continue;
    time.earlier.push_back({segment->entries.back()->id.index, offset});
    current = offset;
  }
  std::ranges::reverse(time.earlier);
  return time;
}

}  // namespace

std::int64_t SegmentTime::committed(Index index, ClusterTime batch_stamp) const {
  const auto offset = std::ranges::lower_bound(earlier, index, {}, &Offset::last);
  if (offset != earlier.end()) return to_millis(batch_stamp) + offset->millis;
  return made - std::max<std::int64_t>(0, stamp - to_millis(batch_stamp));
}

std::string make_segment(const HistoryId& history, std::span<const raft::EntryPtr> entries, const SegmentTime& time, LogEnd& end,
                         const Key* key) {
  ChecksummedWriter writer;
  std::string file;
  Labels head = labels_of(history);
  head["kind"] = "log";
  writer.begin(head, file, key);
  for (const raft::EntryPtr& entry : entries) {
    const codec::LogRow row = row_without_secret(*entry, end.checksum);
    std::string length;
    put_little_endian(length, static_cast<std::uint32_t>(row.bytes.size()));
    writer.add(length, file);
    writer.add(row.bytes, file);
    end = {entry->id, row.checksum};
  }
  writer.finish(labels_of_time(time), file);
  return file;
}

Result<Segment> read_segment(ByteView file, const Key* key, bool allow_unencrypted) {
  ChecksummedReader reader(key, allow_unencrypted);
  std::string rows;
  const auto fed = reader.feed(file, [&](ByteView data) -> Result<void> {
    rows += data;
    return {};
  });
  if (!fed) return fail(fed.error());
  if (auto whole = reader.finish(); !whole) return fail(whole.error());
  Segment segment;
  segment.history = history_in(*reader.head());
  segment.time = time_in(*reader.end());
  segment.encrypted = reader.head()->contains("cipher");
  if (auto taken = take_rows(rows, segment); !taken) return fail(taken.error());
  return segment;
}

Result<void> check_name(const Segment& segment, const SegmentName& name) {
  const Index first = segment.entries.front()->id.index, last = segment.entries.back()->id.index;
  if (first == name.first && (!name.has_range() || last == name.last)) return {};
  return bad_segment("the file contains log entries " + to_string(first) + " to " + to_string(last) +
                     ", which does not match its name");
}

Result<std::string> merge_segments(std::span<const Segment> segments, const Key* key) {
  CONCLAVE_ASSERT(!segments.empty());
  std::vector<raft::EntryPtr> entries;
  for (const Segment& segment : segments) {
    if (!entries.empty() && segment.entries.front()->id.index != entries.back()->id.index.next())
      return bad_segment("cannot merge log segments: they are not consecutive");
    entries.insert(entries.end(), segment.entries.begin(), segment.entries.end());
  }
  LogEnd end{{}, segments.front().previous};
  std::string file = make_segment(segments.back().history, entries, merged_time(segments), end, key);
  // Each checksum covers the one before, so the last one stands for all rows.
  if (end.checksum != segments.back().checksums.back())
    return bad_segment("cannot merge log segments: their checksums do not form one chain");
  return file;
}

}  // namespace conclave::backup
