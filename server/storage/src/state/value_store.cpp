#include "value_store.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/codec/row_codec.hpp"
#include "own_rows.hpp"

namespace conclave::storage {
namespace {

/// In the version of a reference, whose value is the u32 size of the real one.
constexpr std::uint64_t reference_bit = std::uint64_t{1} << 63;

constexpr std::size_t releases_per_step = 2048;
constexpr std::size_t places_per_step = 16'384;
/// A file is evacuated when at most one in so many bytes is live. That copies a value a third of a time, on average.
constexpr std::uint64_t evacuate_at_one_in = 4;

bool is_large(const mvcc::KeyValuePtr& kv) { return kv && kv->value().size() >= large_value_bytes; }
std::string id_of(const mvcc::KeyValue& kv) { return codec::sortable(kv.mod_revision().value()).append(kv.key()); }

std::string release_key(Revision replaced, const mvcc::KeyValue& kv) {
  return own_rows::value_release + codec::sortable(replaced.value()) + id_of(kv);
}

mvcc::KeyValuePtr reference_to(ByteView key, codec::KeyRowView row) {
  row.versions.version |= reference_bit;
  std::string size;
  put_little_endian(size, static_cast<std::uint32_t>(row.value.size()));
  return mvcc::make_key_value(key, size, row.versions);
}

mvcc::KeyValuePtr reference_to(const mvcc::KeyValue& kv) { return reference_to(kv.key(), {kv.versions(), kv.value()}); }

mvcc::KeyValue::Versions real_versions(const mvcc::KeyValue& reference) {
  mvcc::KeyValue::Versions versions = reference.versions();
  versions.version &= ~reference_bit;
  return versions;
}

Unexpected bad_value_row() { return fail(Errc::corruption, "a row that locates large values is invalid"); }

}  // namespace

bool is_reference(const mvcc::KeyValue& kv) { return (kv.version() & reference_bit) != 0 && kv.value().size() == 4; }

std::size_t resolved_size(const mvcc::KeyValuePtr& kv) {
  if (!kv) return 0;
  return is_reference(*kv) ? kv->size() - 4 + get_little_endian<std::uint32_t>(kv->value(), 0) : kv->size();
}

void drop_reference(mvcc::KeyValuePtr& kv) {
  if (kv && is_reference(*kv)) kv = mvcc::make_key_value(kv->key(), {}, real_versions(*kv));
}

void find_references(mvcc::Row& row, std::vector<mvcc::KeyValuePtr*>& references, bool of_puts) {
  const auto note = [&](mvcc::KeyValuePtr& kv) {
    if (kv && is_reference(*kv)) references.push_back(&kv);
  };
  if (auto* key = std::get_if<mvcc::KeyRow>(&row)) note(key->kv);
  auto* history = std::get_if<mvcc::HistoryRow>(&row);
  if (history == nullptr) return;
  for (mvcc::EventBatchPtr& shared : history->batches) {
    const auto batch = std::make_shared<mvcc::EventBatch>(*shared);
    shared = batch;
    for (mvcc::Event& event : batch->events) {
      if (of_puts) note(event.kv);
      note(event.prev);
    }
  }
}

Result<ValueStore> ValueStore::open(WtSession& session, const std::string& uri, const std::filesystem::path& directory,
                                    std::uint64_t generation) {
  ValueStore store;
  store.directory_ = directory;
  auto cursor = session.open(uri);
  if (!cursor) return fail(cursor.error());
  store.cursor_ = std::move(*cursor);
  const auto read = own_rows::scan(store.cursor_, own_rows::value_file, {}, [&](ByteView key, ByteView value) -> Result<bool> {
    const auto number = codec::number_of(key);
    if (!number || value.size() != 16) return bad_value_row();
    store.usage_[*number] = {get_little_endian<std::uint64_t>(value, 0), get_little_endian<std::uint64_t>(value, 8)};
    store.next_file_ = *number + 1;
    return true;
  });
  if (!read) return fail(read.error());
  // Crash argument: the table's checkpoint may be in memory only, so files that it does not name go after the next one.
  auto files = HistoryFiles::open(directory, generation, std::numeric_limits<std::uint64_t>::max(), "value");
  if (!files) return fail(files.error());
  store.files_ = std::move(*files);
  for (const std::uint64_t number : std::deque(store.files_.numbers())) {
    store.next_file_ = std::max(store.next_file_, number + 1);
    if (!store.usage_.contains(number)) store.files_.erase(number);
  }
  // After a crash the newest file may end with values that the table does not know. One dead byte stands for them in a purge.
  if (!store.usage_.empty()) {
    ++store.usage_.rbegin()->second.total;
    store.usage_changed_.insert(store.usage_.rbegin()->first);
  }
  return store;
}

void ValueStore::append(std::string place_key, ByteView value) {
  const HistoryPlace place = files_.add(next_file_++, value);
  usage_[place.file].live += place.bytes;
  usage_[place.file].total += place.bytes;
  usage_changed_.insert(place.file);
  unwritten_[std::move(place_key)] = encode(place);
}

void ValueStore::forget(const HistoryPlace& place) {
  usage_[place.file].live -= place.bytes;
  usage_changed_.insert(place.file);
}

Result<std::optional<HistoryPlace>> ValueStore::find(const std::string& place_key) {
  if (const auto found = unwritten_.find(place_key); found != unwritten_.end()) return place_in(found->second);
  cursor_.set_key(place_key);
  const auto there = cursor_.search();
  if (!there) return fail(there.error());
  if (!*there) return std::optional<HistoryPlace>();
  const auto place = place_in(cursor_.value());
  cursor_.reset();
  if (!place) return bad_value_row();
  return place;
}

Result<mvcc::KeyValuePtr> ValueStore::refer_to(const mvcc::KeyValuePtr& kv) {
  if (!is_large(kv)) return kv;
  const auto place = find(own_rows::value_place + id_of(*kv));
  if (!place) return fail(place.error());
  return *place ? reference_to(*kv) : kv;
}

Result<bool> ValueStore::has(const mvcc::KeyValue& kv) {
  return find(own_rows::value_place + id_of(kv)).transform([](const std::optional<HistoryPlace>& place) {
    return place.has_value();
  });
}

Result<std::string> ValueStore::read(Revision mod_revision, ByteView key) {
  const auto place = find((own_rows::value_place + codec::sortable(mod_revision.value())).append(key));
  if (!place) return fail(place.error());
  return *place ? files_.read(**place) : std::string();
}

Result<Revision> ValueStore::last_use_of(const std::set<std::pair<Revision, std::string>>& values, Revision newest) {
  Revision last;
  std::size_t left = values.size();
  const auto read = own_rows::scan(cursor_, own_rows::value_release, {}, [&](ByteView key, ByteView) -> Result<bool> {
    if (key.size() < 16) return bad_value_row();
    if (!values.contains({Revision(*codec::number_of(key.substr(8, 8))), std::string(key.substr(16))})) return left != 0;
    last = Revision(*codec::number_of(key.substr(0, 8)));
    return --left != 0;
  });
  return read.transform([&] { return left == 0 ? last : newest; });
}

Result<bool> ValueStore::store(mvcc::HistoryRow& row) {
  bool refers = false;
  for (mvcc::EventBatchPtr& shared : row.batches) {
    if (std::ranges::none_of(shared->events, [](const mvcc::Event& event) { return is_large(event.kv) || is_large(event.prev); }))
      continue;
    const auto batch = std::make_shared<mvcc::EventBatch>(*shared);
    shared = batch;
    for (mvcc::Event& event : batch->events) {
      auto previous = refer_to(event.prev);
      if (!previous) return fail(previous.error());
      if (*previous != event.prev) unwritten_[release_key(row.last, *event.prev)] = "";
      refers = refers || *previous != event.prev || is_large(event.kv);
      event.prev = std::move(*previous);
      if (!is_large(event.kv)) continue;
      append(own_rows::value_place + id_of(*event.kv), event.kv->value());
      event.kv = reference_to(*event.kv);
    }
  }
  return refers;
}

Result<bool> ValueStore::import_version(mvcc::KeyValuePtr& kv) {
  if (!is_large(kv) && !(kv && is_reference(*kv))) return false;
  std::string place_key = own_rows::value_place + id_of(*kv);
  const auto place = find(place_key);
  if (!place) return fail(place.error());
  if (is_reference(*kv)) {
    if (!*place) awaited_.insert(std::move(place_key));
    return true;
  }
  awaited_.erase(place_key);
  if (!*place) append(std::move(place_key), kv->value());
  kv = reference_to(*kv);
  return true;
}

/// The keys are a snapshot's first rows, so the value is neither stored nor awaited yet.
mvcc::KeyValuePtr ValueStore::import_key(ByteView key, const codec::KeyRowView& row) {
  CONCLAVE_ASSERT(awaited_.empty());
  mvcc::KeyValuePtr reference = reference_to(key, row);
  append(own_rows::value_place + id_of(*reference), row.value);
  return reference;
}

Result<bool> ValueStore::import(mvcc::Row& row) {
  auto* history = std::get_if<mvcc::HistoryRow>(&row);
  if (history == nullptr) return false;
  bool refers = false;
  for (mvcc::EventBatchPtr& shared : history->batches) {
    const auto batch = std::make_shared<mvcc::EventBatch>(*shared);
    shared = batch;
    for (mvcc::Event& event : batch->events) {
      auto previous = import_version(event.prev);
      if (!previous) return previous;
      if (*previous) unwritten_[release_key(history->last, *event.prev)] = "";
      auto put = import_version(event.kv);
      if (!put) return put;
      refers = refers || *previous || *put;
    }
  }
  return refers;
}

Result<void> ValueStore::write(WtSession& session, HistoryFiles::Writing writing) {
  if (auto written = files_.write(writing); !written) return written;
  const std::vector<std::pair<std::string, std::string>> rows(unwritten_.begin(), unwritten_.end());
  unwritten_.clear();
  return own_rows::write(session, cursor_, rows, {});
}

Result<void> ValueStore::resolve(std::vector<mvcc::KeyValuePtr*> references, HistoryFiles::Reading reading) {
  std::ranges::sort(references, {}, [](const mvcc::KeyValuePtr* kv) { return (*kv)->mod_revision(); });  // as the table is
  return read_rows(references, reading, [&](std::size_t index, const codec::KeyRowView& row) {
    *references[index] = mvcc::make_key_value((*references[index])->key(), row.value, row.versions);
  });
}

Result<void> ValueStore::read_rows(std::span<mvcc::KeyValuePtr* const> references, HistoryFiles::Reading reading,
                                   const TakeRow& take) {
  std::vector<HistoryPlace> places;
  places.reserve(references.size());
  for (const mvcc::KeyValuePtr* const kv : references) {
    const auto place = find(own_rows::value_place + id_of(**kv));
    if (!place) return fail(place.error());
    if (!*place)
      return fail(Errc::corruption,
                  "the value of revision " + to_string((*kv)->mod_revision()) + " is missing in " + directory_.string());
    places.push_back(**place);
  }
  return files_.read_all(places, reading,
                         [&](std::size_t index, ByteView value) { take(index, {real_versions(**references[index]), value}); });
}

Result<bool> ValueStore::release_some(WtSession& session, Revision compacted) {
  const std::string end = codec::sortable(compacted.value());
  std::vector<std::string> removals;
  const auto read = own_rows::scan(cursor_, own_rows::value_release, {}, [&](ByteView key, ByteView) -> Result<bool> {
    if (key >= end || removals.size() == releases_per_step) return false;
    removals.push_back(own_rows::value_release + std::string(key));
    return true;
  });
  if (!read) return fail(read.error());
  const std::size_t count = removals.size();
  for (std::size_t i = 0; i < count; ++i) {
    std::string place_key = own_rows::value_place + removals[i].substr(own_rows::value_release.size() + end.size());
    const auto place = find(place_key);
    if (!place) return fail(place.error());
    if (!*place) return bad_value_row();
    forget(**place);
    removals.push_back(std::move(place_key));
  }
  if (auto removed = own_rows::write(session, cursor_, {}, removals); !removed) return fail(removed.error());
  return count != 0;
}

Result<void> ValueStore::release_early(WtSession& session, const mvcc::EventBatch& batch, Revision row_last) {
  std::vector<std::pair<std::string, std::string>> puts;
  std::vector<std::string> removals;
  for (const mvcc::Event& event : batch.events) {
    if (!event.prev || !is_reference(*event.prev)) continue;
    puts.emplace_back(release_key(batch.revision, *event.prev), "");
    removals.push_back(release_key(row_last, *event.prev));
  }
  return own_rows::write(session, cursor_, puts, removals);
}

Result<void> ValueStore::note_files_to_purge() {
  for (const auto& [number, usage] : usage_) {
    if (usage.live < usage.total) to_purge_.insert(number);
  }
  return !to_purge_.empty() && files_.is_appended_to(*to_purge_.rbegin()) ? files_.end_file() : Result<void>();
}

std::set<std::uint64_t> ValueStore::files_to_purge(const DiskRoom& room) const {
  std::set<std::uint64_t> files;
  std::uint64_t bytes = 0;
  for (const auto& [number, usage] : usage_) {
    if (!to_purge_.contains(number) || bytes + usage.live > room.for_purge) continue;
    files.insert(number);
    bytes += usage.live;
  }
  return files;
}

std::set<std::uint64_t> ValueStore::files_to_evacuate(const DiskRoom& room) const {
  std::set<std::uint64_t> files;
  Usage chosen;
  std::uint64_t all = 0;
  for (const auto& [number, usage] : usage_) {
    all += usage.total;
    if (files_.is_appended_to(number) || usage.live == 0 || chosen.live + usage.live > room.for_reclaim) continue;
    // On a disk that is nearly full, space counts for more than the copying.
    const std::uint64_t share = usage.total / evacuate_at_one_in;
    if (usage.live > (room.low ? usage.total - share : share)) continue;
    files.insert(number);
    chosen = {chosen.live + usage.live, chosen.total + usage.total};
  }
  // A pass reads all places, so it must free half a file, and a sixteenth of all.
  if (chosen.total - chosen.live < std::max(files_.file_bytes() / 2, room.low ? 0 : all / 16)) return {};
  return files;
}

Result<void> ValueStore::evacuate_some(WtSession& session, std::size_t bytes) {
  std::vector<std::string> keys;
  std::vector<HistoryPlace> places;
  std::optional<std::string> next;
  std::size_t looked = 0;
  std::size_t taken = 0;
  const auto read =
      own_rows::scan(cursor_, own_rows::value_place, evacuation_->next, [&](ByteView key, ByteView value) -> Result<bool> {
        if (++looked > places_per_step || taken >= bytes) {
          next = key;
          return false;
        }
        const auto place = place_in(value);
        if (!place) return bad_value_row();
        if (!evacuation_->files.contains(place->file)) return true;
        keys.push_back(own_rows::value_place + std::string(key));
        places.push_back(*place);
        taken += place->bytes;
        return true;
      });
  if (!read) return read;
  if (next) evacuation_->next = std::move(*next);
  if (!next) evacuation_.reset();
  auto moved = files_.read_all(places, HistoryFiles::Reading::cached, [&](std::size_t index, ByteView value) {
    forget(places[index]);
    append(std::move(keys[index]), value);
  });
  if (!moved) evacuation_.reset();
  auto written = write(session);  // those before a damaged one have moved
  return written ? moved : written;
}

Result<bool> ValueStore::erase_empty_files(WtSession& session) {
  std::vector<std::string> removals;
  std::erase_if(usage_, [&](const auto& file) {
    if (file.second.live != 0 || files_.is_appended_to(file.first)) return false;
    files_.erase(file.first);
    usage_changed_.erase(file.first);
    to_purge_.erase(file.first);
    removals.push_back(own_rows::value_file + codec::sortable(file.first));
    return true;
  });
  if (auto removed = own_rows::write(session, cursor_, {}, removals); !removed) return fail(removed.error());
  return !removals.empty();
}

Result<bool> ValueStore::collect(WtSession& session, Revision compacted, std::size_t bytes, const DiskRoom& room) {
  if (!evacuation_) {
    if (auto released = release_some(session, compacted); !released || *released) return released;
    if (room.low && !usage_.empty() && usage_.rbegin()->second.live < usage_.rbegin()->second.total / 2) {
      if (auto ended = files_.end_file(); !ended) return fail(ended.error());
    }
    if (std::exchange(purge_begins_, false)) {
      if (auto noted = note_files_to_purge(); !noted) return fail(noted.error());
    }
    if (auto erased = erase_empty_files(session); !erased || *erased) return erased;
    std::set<std::uint64_t> files = files_to_purge(room);
    if (files.empty()) files = files_to_evacuate(room);
    if (files.empty()) return false;
    evacuation_ = Evacuation{std::move(files)};
  }
  std::uint64_t bytes_left = 0;
  for (const auto& [number, usage] : usage_) bytes_left += evacuation_->files.contains(number) ? usage.live : 0;
  if (bytes_left > room.for_accepted) {  // the disk has filled since the files were chosen
    evacuation_.reset();
    return false;
  }
  if (auto moved = evacuate_some(session, bytes); !moved) return fail(moved.error());
  return true;
}

/// Crash argument: a checkpoint of the table begins after this, and names no value that was not written before.
Result<void> ValueStore::flush(WtSession& session) {
  for (const std::uint64_t number : std::exchange(usage_changed_, {})) {
    std::string& row = unwritten_[own_rows::value_file + codec::sortable(number)];
    put_little_endian(row, usage_[number].live);
    put_little_endian(row, usage_[number].total);
  }
  if (auto written = write(session); !written) return written;
  return files_.flush();
}

}  // namespace conclave::storage
