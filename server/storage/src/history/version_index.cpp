#include "version_index.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/codec/row_codec.hpp"
#include "own_rows.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t change_bytes = 33;
constexpr std::size_t segment_changes_max = 65'536;
constexpr std::size_t segment_bytes_max = 8 << 20;
/// A read goes through all changes in memory, so it writes them first if they are more.
constexpr std::size_t unsorted_changes_max = 4096;
constexpr std::size_t index_block_bytes = 4096;
constexpr std::size_t remembered_bytes_max = 256 << 10;

/// Keys that a segment creates or deletes have blocks of their own, so that counting reads no others.
constexpr char updated = 'u';
constexpr char resized = 'r';

std::string blocks_prefix(std::uint64_t segment) { return own_rows::index_block + codec::sortable(segment); }
std::string segment_key(std::uint64_t segment) { return own_rows::index_segment + codec::sortable(segment); }

void append_change(std::string& out, const codec::EventSpan& event, ByteView row, const HistoryPlace& place) {
  const bool has_previous = !event.previous.empty();
  put_little_endian(out, event.revision.value());
  out.push_back(event.kind == mvcc::EventKind::erase ? '-' : has_previous ? '=' : '+');
  put_little_endian(out, place.file);
  put_little_endian(
      out, has_previous ? place.offset + static_cast<std::uint64_t>(event.previous.data() - row.data()) : std::uint64_t{0});
  put_little_endian(out, static_cast<std::uint32_t>(event.previous.size()));
  put_little_endian(out, crc32c(event.previous));
}

Unexpected bad_index() { return fail(Errc::corruption, "a row of the index of versions is invalid"); }

/// The offset of a change in a block; nothing: the block does not have it.
std::optional<std::size_t> find_change(ByteView block, ByteView key, Revision revision) {
  for (std::size_t at = 0; at + 8 <= block.size();) {
    const std::size_t key_bytes = get_little_endian<std::uint32_t>(block, at);
    const std::size_t bytes = get_little_endian<std::uint32_t>(block, at + 4);
    const std::size_t changes_at = at + 8 + key_bytes;
    if (block.size() < changes_at + bytes) break;
    if (block.substr(at + 8, key_bytes) == key) {
      const VersionIndex::Changes changes(block.substr(changes_at, bytes));
      const std::size_t index = changes.first_after(revision.prev());
      if (index == changes.size() || changes[index].revision != revision) break;
      return changes_at + index * change_bytes;
    }
    at = changes_at + bytes;
  }
  return std::nullopt;
}

}  // namespace

std::size_t VersionIndex::Changes::size() const { return bytes_.size() / change_bytes; }

VersionIndex::Change VersionIndex::Changes::operator[](std::size_t index) const {
  const ByteView bytes = bytes_.substr(index * change_bytes);
  Change change{Revision(get_little_endian<std::uint64_t>(bytes, 0)), 0, std::nullopt};
  if (bytes[8] != '=') change.growth = bytes[8] == '+' ? 1 : -1;
  const HistoryPlace previous{get_little_endian<std::uint64_t>(bytes, 9), get_little_endian<std::uint64_t>(bytes, 17),
                              get_little_endian<std::uint32_t>(bytes, 25), get_little_endian<std::uint32_t>(bytes, 29)};
  if (previous.bytes != 0) change.previous = previous;
  return change;
}

std::size_t VersionIndex::Changes::first_after(Revision at) const {
  std::size_t low = 0;
  for (std::size_t high = size(); low < high;) {
    const std::size_t middle = low + (high - low) / 2;
    if (get_little_endian<std::uint64_t>(bytes_, middle * change_bytes) <= at.value()) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

Result<VersionIndex> VersionIndex::open(WtSession& session, const std::string& uri) {
  VersionIndex index;
  for (WtCursor* const cursor : {&index.cursor_, &index.range_end_}) {
    auto opened = session.open(uri);
    if (!opened) return fail(opened.error());
    *cursor = std::move(*opened);
  }
  const auto read = own_rows::scan(index.cursor_, own_rows::index_segment, {}, [&](ByteView key, ByteView value) -> Result<bool> {
    const auto number = codec::number_of(key);
    if (!number || value.size() < 16) return bad_index();
    index.sealed_.push_back({*number, Revision(get_little_endian<std::uint64_t>(value, 0)),
                             Revision(get_little_endian<std::uint64_t>(value, 8)), std::string(value.substr(16))});
    return true;
  });
  if (!read) return fail(read.error());
  if (!index.sealed_.empty()) index.open_ = {index.sealed_.back().number + 1, {}, {}, index.sealed_.back().last_row};
  return index;
}

Result<void> VersionIndex::add(WtSession& session, ByteView row_key, ByteView row, const HistoryPlace& place) {
  const auto events = codec::event_spans(row);
  if (!events) return fail(events.error());
  for (const codec::EventSpan& event : *events) {
    if (open_offsets_.empty()) open_.first = event.revision;
    open_.last = event.revision;
    open_offsets_.push_back(static_cast<std::uint32_t>(open_bytes_.size()));
    put_little_endian(open_bytes_, static_cast<std::uint32_t>(event.key.size()));
    open_bytes_.append(event.key);
    append_change(open_bytes_, event, row, place);
  }
  open_.last_row = row_key;
  open_history_bytes_ += row.size();
  if (open_offsets_.size() < segment_changes_max && open_bytes_.size() < segment_bytes_max) return {};
  return seal(session);
}

ByteView VersionIndex::key_at(std::uint32_t offset) const {
  return {open_bytes_.data() + offset + 4, get_little_endian<std::uint32_t>(open_bytes_, offset)};
}

ByteView VersionIndex::change_at(std::uint32_t offset) const {
  const ByteView key = key_at(offset);
  return {key.data() + key.size(), change_bytes};
}

/// A block is stored under its last key. For each key it has: u32 bytes of the key, u32 bytes of the changes, the key, the changes.
std::vector<std::pair<std::string, std::string>> VersionIndex::blocks_of_open() {
  std::ranges::stable_sort(open_offsets_, {}, [this](std::uint32_t offset) { return key_at(offset); });
  struct Part {
    char kind;
    std::string block{};
    ByteView last_key{};
  };
  std::array<Part, 2> parts{{{updated}, {resized}}};
  std::vector<std::pair<std::string, std::string>> blocks;
  const auto end_block = [&](Part& part) {
    if (!part.block.empty())
      blocks.emplace_back((blocks_prefix(open_.number) + part.kind).append(part.last_key), std::exchange(part.block, {}));
  };
  for (auto first = open_offsets_.begin(); first != open_offsets_.end();) {
    const ByteView key = key_at(*first);
    const auto last = std::find_if(first + 1, open_offsets_.end(), [&](std::uint32_t offset) { return key_at(offset) != key; });
    const bool resizes = std::any_of(first, last, [&](std::uint32_t offset) { return change_at(offset)[8] != '='; });
    Part& part = parts[resizes ? 1 : 0];
    const std::size_t bytes = static_cast<std::size_t>(last - first) * change_bytes;
    if (bytes >= index_block_bytes) end_block(part);  // so that readers of its neighbours need not load it
    put_little_endian(part.block, static_cast<std::uint32_t>(key.size()));
    put_little_endian(part.block, static_cast<std::uint32_t>(bytes));
    part.block.append(key);
    for (; first != last; ++first) part.block.append(change_at(*first));
    part.last_key = key;
    if (part.block.size() >= index_block_bytes) end_block(part);
  }
  for (Part& part : parts) end_block(part);
  return blocks;
}

Result<void> VersionIndex::seal(WtSession& session, std::uint64_t history_bytes_min) {
  if (open_offsets_.empty() || open_history_bytes_ < history_bytes_min) return {};
  auto rows = blocks_of_open();
  std::string header;
  put_little_endian(header, open_.first.value());
  put_little_endian(header, open_.last.value());
  rows.emplace_back(segment_key(open_.number), header + open_.last_row);
  if (auto written = own_rows::write(session, cursor_, rows, {}); !written) return written;
  sealed_.push_back(open_);
  ++open_.number;
  open_bytes_ = std::string();
  open_offsets_ = {};
  open_history_bytes_ = 0;
  return {};
}

Result<void> VersionIndex::move_row(WtSession& session, ByteView row, const HistoryPlace& place) {
  const auto events = codec::event_spans(row);
  if (!events) return fail(events.error());
  if (auto sealed = seal(session); !sealed) return sealed;  // so that all changes are in blocks
  std::map<std::string, std::string> blocks;
  for (const codec::EventSpan& event : *events) {
    const auto segment = std::ranges::lower_bound(sealed_, event.revision, {}, &Segment::last);
    if (segment == sealed_.end()) return bad_index();
    std::string change;
    append_change(change, event, row, place);
    bool found = false;
    for (const char kind : {resized, updated}) {
      const std::string prefix = blocks_prefix(segment->number) + kind;
      auto scanned = own_rows::scan(cursor_, prefix, event.key, [&](ByteView last_key, ByteView block) -> Result<bool> {
        const auto at = find_change(block, event.key, event.revision);
        if (at) blocks.try_emplace(prefix + std::string(last_key), block).first->second.replace(*at, change_bytes, change);
        found = found || at.has_value();
        return false;
      });
      if (!scanned) return scanned;
    }
    if (!found) return bad_index();
  }
  const std::vector<std::pair<std::string, std::string>> rows(blocks.begin(), blocks.end());
  return own_rows::write(session, cursor_, rows, {});
}

Result<void> VersionIndex::clear(WtSession& session) {
  open_ = {open_.number, {}, {}, {}};
  open_bytes_.clear();
  open_offsets_.clear();
  open_history_bytes_ = 0;
  return erase_below(session, Revision(UINT64_MAX));
}

Result<void> VersionIndex::erase_below(WtSession& session, Revision revision) {
  for (; !sealed_.empty() && sealed_.front().last < revision; sealed_.pop_front()) {
    const std::uint64_t number = sealed_.front().number;
    const std::string first = blocks_prefix(number);
    const std::string behind = blocks_prefix(number + 1);  // no row has this very key
    const std::string header = segment_key(number);
    auto erased = in_transaction(session, "cannot remove an old index of versions", [&](WtTransaction& transaction) {
      transaction.run([&] {
        cursor_.set_key(first);
        range_end_.set_key(behind);
        return session.truncate(cursor_.raw(), range_end_.raw());
      });
      transaction.run([&] {
        cursor_.set_key(header);
        return cursor_.remove();
      });
    });
    cursor_.reset();
    range_end_.reset();
    if (!erased) return erased;
  }
  return {};
}

void VersionIndex::make_room_to_remember(std::size_t bytes) {
  constexpr std::size_t node_bytes = 128;
  if (remembered_bytes_ > remembered_bytes_max) {
    gaps_.clear();
    given_up_.clear();
    remembered_bytes_ = 0;
  }
  remembered_bytes_ += node_bytes + bytes;
}

bool VersionIndex::is_in_gap(const std::string& prefix, const mvcc::KeyRange& keys) const {
  const auto after = gaps_.upper_bound(prefix + keys.begin);
  if (after == gaps_.begin()) return false;
  const auto& [begin, end] = *std::prev(after);
  return begin.starts_with(prefix) && (!end || keys.is_past(*end));
}

Result<void> VersionIndex::remember_gap(const std::string& prefix, mvcc::KeyRange gap, bool follows_key) {
  const std::string known = prefix + gap.begin;
  std::string begin = follows_key ? known : prefix;
  if (!follows_key) {
    cursor_.set_key(known);
    const auto there = cursor_.seek_back();
    if (there && *there && cursor_.text_key().starts_with(prefix)) begin = std::string(cursor_.text_key()) + '\0';
    cursor_.reset();
    if (!there) return fail(there.error());
  }
  make_room_to_remember(begin.size() + (gap.end ? gap.end->size() : 0));
  gaps_.emplace(std::move(begin), std::move(gap.end));
  return {};
}

Result<void> VersionIndex::scan_blocks(const std::string& prefix, const mvcc::KeyRange& keys, const Visit& visit) {
  if (keys.is_past(keys.begin) || is_in_gap(prefix, keys)) return {};
  std::optional<mvcc::KeyRange> gap = mvcc::KeyRange{keys.begin, std::nullopt};
  bool follows_key = false;
  auto scanned = own_rows::scan(cursor_, prefix, keys.begin, [&](ByteView, ByteView block) -> Result<bool> {
    while (!block.empty()) {
      if (block.size() < 8) return bad_index();
      const std::size_t key_bytes = get_little_endian<std::uint32_t>(block, 0);
      const std::size_t bytes = get_little_endian<std::uint32_t>(block, 4);
      if (block.size() < 8 + key_bytes + bytes) return bad_index();
      const ByteView key = block.substr(8, key_bytes);
      if (keys.is_past(key)) {
        if (gap) gap->end = std::string(key);
        return false;
      }
      if (key >= keys.begin) {
        gap.reset();
        visit(key, Changes(block.substr(8 + key_bytes, bytes)));
      } else if (gap) {
        gap->begin.assign(key).push_back('\0');
        follows_key = true;
      }
      block.remove_prefix(8 + key_bytes + bytes);
    }
    return true;
  });
  if (!scanned || !gap) return scanned;
  return remember_gap(prefix, std::move(*gap), follows_key);
}

Result<void> VersionIndex::scan(WtSession& session, const mvcc::KeyRange& keys, Revision at, const Revision& until, Keys which,
                                const Visit& visit) {
  const auto overlaps = [&](const Segment& segment) { return segment.last > at && segment.first <= until; };
  if (open_offsets_.size() > unsorted_changes_max && overlaps(open_)) {
    if (auto sealed = seal(session); !sealed) return sealed;
  }
  for (auto segment = std::ranges::upper_bound(sealed_, at, {}, &Segment::last); segment != sealed_.end() && overlaps(*segment);
       ++segment) {
    if (auto scanned = scan_blocks(blocks_prefix(segment->number) + resized, keys, visit); !scanned) return scanned;
    if (which == Keys::created_or_deleted) continue;
    if (auto scanned = scan_blocks(blocks_prefix(segment->number) + updated, keys, visit); !scanned) return scanned;
  }
  if (!overlaps(open_)) return {};
  const auto revision_at = [this](std::uint32_t offset) {
    return Revision(get_little_endian<std::uint64_t>(change_at(offset), 0));
  };
  for (auto offset = std::ranges::upper_bound(open_offsets_, at, {}, revision_at);
       offset != open_offsets_.end() && !keys.is_past(keys.begin); ++offset) {
    if (keys.contains(key_at(*offset))) visit(key_at(*offset), Changes(change_at(*offset)));
  }
  return {};
}

Revision VersionIndex::newest() const {
  if (!open_offsets_.empty()) return open_.last;
  return sealed_.empty() ? Revision() : sealed_.back().last;
}

Result<VersionIndex::Found> VersionIndex::find(WtSession& session, const mvcc::WatchSpec& wanted, const Search& search) {
  CONCLAVE_ASSERT(search.from <= search.to);
  CONCLAVE_ASSERT(search.to <= newest());
  const auto segment = std::ranges::lower_bound(sealed_, search.from, {}, &Segment::last);
  Found found{segment == sealed_.end() ? search.to : std::min(search.to, segment->last), std::nullopt};
  mvcc::KeyRange keys = mvcc::KeyRange::of({wanted.kind, wanted.begin, wanted.end});
  // Giving up is never wrong, so it does not matter that the earlier search began at another revision.
  std::string name =
      codec::sortable(segment == sealed_.end() ? open_.number : segment->number) + keys.begin + keys.end.value_or("");
  if (const auto known = given_up_.find(name); known != given_up_.end() && search.entries_max <= known->second) return found;
  const Revision at = search.from.prev();
  Revision until = found.until;
  std::vector<Revision> revisions;
  const auto visit = [&](ByteView, const Changes& changes) {
    const std::size_t first = changes.first_after(at);
    const std::size_t end = changes.first_after(found.until);
    found.entries += std::max<std::size_t>(end - first, 1);
    if (found.entries > search.entries_max) {
      keys.end = keys.begin;  // ends the scan
      until = at;
      return;
    }
    for (std::size_t i = first; i < end; ++i) {
      if (const Change change = changes[i]; !(change.growth < 0 ? wanted.no_delete : wanted.no_put))
        revisions.push_back(change.revision);
    }
  };
  if (auto scanned = scan(session, keys, at, until, wanted.no_put ? Keys::created_or_deleted : Keys::all, visit); !scanned)
    return fail(scanned.error());
  if (found.entries > search.entries_max) {
    make_room_to_remember(name.size());
    given_up_.try_emplace(std::move(name), search.entries_max);
    return Found{found.until, std::nullopt, search.entries_max};
  }
  std::ranges::sort(revisions);
  revisions.erase(std::unique(revisions.begin(), revisions.end()), revisions.end());
  found.revisions = std::move(revisions);
  return found;
}

}  // namespace conclave::storage
