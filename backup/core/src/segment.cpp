#include "conclave/backup_core/segment.hpp"

#include "conclave/base/little_endian.hpp"
#include "conclave/codec/log_codec.hpp"

namespace conclave::backup {
namespace {

constexpr std::size_t length_bytes = 4;

std::uint32_t length_at(ByteView bytes) { return get_little_endian<std::uint32_t>(bytes, 0); }

Unexpected bad_segment(const std::string& what) { return fail(Errc::corruption, what); }

Result<void> take_rows(ByteView rows, Segment& segment) {
  while (!rows.empty()) {
    if (rows.size() < length_bytes || rows.size() - length_bytes < length_at(rows)) return bad_segment("an entry that is cut off");
    const std::size_t size = length_at(rows);
    const auto row = codec::decode_entry(Bytes(std::string(rows.substr(length_bytes, size))));
    if (!row) return fail(row.error());
    if (segment.entries.empty()) {
      segment.previous = row->previous_checksum;
    } else if (row->previous_checksum != segment.checksums.back() ||
               row->entry->id.index != segment.entries.back()->id.index.next()) {
      return bad_segment("entry " + to_string(row->entry->id.index) + " does not follow the one before");
    }
    segment.entries.push_back(row->entry);
    segment.checksums.push_back(row->checksum);
    rows.remove_prefix(length_bytes + size);
  }
  return segment.entries.empty() ? Result<void>(bad_segment("no entry is in it")) : Result<void>();
}

}  // namespace

std::string make_segment(ClusterId cluster, std::span<const raft::EntryPtr> entries, const SegmentTime& time, LogEnd& end,
                         const Key* key) {
  SealedWriter writer;
  std::string file;
  writer.begin({{"kind", "log"}, {"cluster", to_string(cluster)}}, file, key);
  for (const raft::EntryPtr& entry : entries) {
    const codec::LogRow row = codec::encode_entry(*entry, end.checksum);
    std::string length;
    put_little_endian(length, static_cast<std::uint32_t>(row.bytes.size()));
    writer.add(length, file);
    writer.add(row.bytes, file);
    end = {entry->id, row.checksum};
  }
  writer.finish({{"made", std::to_string(time.made)}, {"stamp", std::to_string(time.stamp)}}, file);
  return file;
}

Result<Segment> read_segment(ByteView file, const Key* key) {
  SealedReader reader(key);
  std::string rows;
  const auto fed = reader.feed(file, [&](ByteView data) -> Result<void> {
    rows += data;
    return {};
  });
  if (!fed) return fail(fed.error());
  if (auto whole = reader.finish(); !whole) return fail(whole.error());
  Segment segment;
  segment.cluster = ClusterId(number_in(*reader.head(), "cluster"));
  segment.time = {static_cast<std::int64_t>(number_in(*reader.end(), "made")),
                  static_cast<std::int64_t>(number_in(*reader.end(), "stamp"))};
  if (auto taken = take_rows(rows, segment); !taken) return fail(taken.error());
  return segment;
}

}  // namespace conclave::backup
