#include "state_table.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/parse_number.hpp"
#include "generation_files.hpp"
#include "own_rows.hpp"
#include "resolved_rows.hpp"

namespace conclave::storage {
namespace {

constexpr std::string_view uri_prefix = "table:state_";
constexpr auto table_config = "key_format=u,value_format=u,leaf_page_max=64KB,leaf_value_max=32MB,log=(enabled=false)";
/// The kernel begins to write after so many bytes: what gathered until a checkpoint would keep the log's flushes waiting for as
/// long as it takes to write.
constexpr auto steady_writes = "os_cache_dirty_max=4MB";

std::string uri_of(std::uint64_t generation) { return std::string(uri_prefix) + std::to_string(generation); }

bool is_of(codec::Table table, ByteView key) { return key.starts_with(static_cast<char>(table)); }
bool is_history(ByteView key) { return is_of(codec::Table::history, key); }
bool is_key(ByteView key) { return is_of(codec::Table::keys, key); }

/// The row with the list of runs: behind all rows of the state, which it is none of.
const std::string& list_key = own_rows::run_list;

/// A checkpoint leaves so much history out of the index, so that a quiet store does not collect tiny segments.
constexpr std::uint64_t unindexed_bytes_max = std::uint64_t{4} << 20;

std::filesystem::path history_directory(const WtConnection& connection) { return connection.directory() / "history"; }
std::filesystem::path value_directory(const WtConnection& connection) { return connection.directory() / "values"; }
std::filesystem::path run_directory(const WtConnection& connection) { return connection.directory() / "runs"; }

}  // namespace

std::string state_key(codec::Table table, ByteView key) {
  std::string bytes;
  bytes.reserve(1 + key.size());
  bytes += static_cast<char>(table);
  bytes.append(key);
  return bytes;
}

Result<StateTable> StateTable::open(WtConnection& connection, std::uint64_t generation) {
  StateTable table;
  table.generation_ = generation;
  auto session = connection.session();
  if (!session.has_value()) return fail(session.error());
  const auto uri = uri_of(generation);
  if (auto done = create_state_table(*session, generation); !done.has_value()) return fail(done.error());
  if (auto done = session->alter(uri, steady_writes); !done.has_value()) return fail(done.error());
  auto cursor = session->open(uri);
  if (!cursor.has_value()) return fail(cursor.error());
  auto range_end = session->open(uri);
  if (!range_end.has_value()) return fail(range_end.error());
  table.session_ = std::move(*session);
  table.cursor_ = std::move(*cursor);
  table.range_end_ = std::move(*range_end);
  const auto newest = table.newest_history();
  if (!newest.has_value()) return fail(newest.error());
  auto history = HistoryFiles::open(history_directory(connection), generation, *newest);
  if (!history.has_value()) return fail(history.error());
  table.history_ = std::move(*history);
  auto runs = table.open_runs(run_directory(connection));
  if (!runs.has_value()) return fail(runs.error());
  table.runs_ = std::move(*runs);
  auto index = VersionIndex::open(table.session_, uri);
  if (!index.has_value()) return fail(index.error());
  table.index_ = std::move(*index);
  table.index_is_behind_ = newest->has_value();
  auto values = ValueStore::open(table.session_, uri, value_directory(connection), generation);
  if (!values.has_value()) return fail(values.error());
  table.values_ = std::move(*values);
  return table;
}

Result<Runs> StateTable::open_runs(const std::filesystem::path& directory) {
  cursor_.set_key(list_key);
  const auto there = cursor_.search();
  if (!there.has_value()) return fail(there.error());
  auto runs = Runs::open(directory, generation_, *there ? std::optional(cursor_.value()) : std::nullopt);
  cursor_.reset();
  return runs;
}

Result<void> StateTable::flush() {
  if (auto done = write({}); !done.has_value()) return done;  // the list of runs, if an older program left none
  if (auto done = index_.seal(session_, unindexed_bytes_max); !done.has_value()) return done;
  if (auto done = values_.flush(session_); !done.has_value()) return done;
  if (auto done = history_.flush(); !done.has_value()) return done;
  return runs_.flush();
}

void StateTable::checkpointed() {
  std::uint64_t pinned_file = std::numeric_limits<std::uint64_t>::max();
  for (const auto& pin : pins_) {
    if (const auto state = pin.lock()) pinned_file = std::min(pinned_file, state->first_history_file);
  }
  removal_.add(history_.take_erased(pinned_file));
  removal_.add(values_.take_erased());
  removal_.add(runs_.take_merged());
}

/// The key of the last row of history, as a number.
Result<std::optional<std::uint64_t>> StateTable::newest_history() {
  const auto end = state_key(codec::Table::meta, {});
  cursor_.set_key(end);
  auto there = cursor_.seek_back();
  while (there.has_value() && *there && cursor_.text_key() >= end) there = cursor_.previous();
  if (!there.has_value()) return fail(there.error());
  std::optional<Result<std::uint64_t>> newest;
  if (*there && is_history(cursor_.text_key())) newest = codec::number_of(cursor_.text_key().substr(1, 8));
  cursor_.reset();
  if (!newest) return std::optional<std::uint64_t>();
  if (!newest->has_value()) return fail(newest->error());
  return std::optional(**newest);
}

Result<bool> StateTable::show(const Visit& visit) {
  const auto key = cursor_.text_key();
  if (key.empty() || !codec::is_table(static_cast<std::uint8_t>(key[0]))) {
    return fail(Errc::corruption, uri_of(generation_) + ": a row has an unknown type");
  }
  if (!is_history(key)) return visit(static_cast<codec::Table>(key[0]), key.substr(1), cursor_.value());
  const auto place = place_in(cursor_.value());
  if (!place) return fail(Errc::corruption, uri_of(generation_) + ": a history row has no file location");
  const auto row = history_.read(*place);
  if (!row.has_value()) return fail(row.error());
  return visit(codec::Table::history, key.substr(1), *row);
}

/// Puts rows of history into their files, and their places instead of them into `puts`. `places` keeps those.
Result<void> StateTable::put_history(std::vector<Put>& puts, std::deque<std::string>& places) {
  for (auto& put : puts) {
    if (!is_history(put.key) || put.value == nullptr) continue;
    const auto last = codec::last_revision_of(put.key.substr(1));
    if (!last.has_value()) return fail(last.error());
    const HistoryPlace place = history_.add(last->value(), *put.value);
    if (!index_is_behind_) {
      if (auto done = index_.add(session_, put.key.substr(1), *put.value, place); !done.has_value()) return done;
    }
    put.value = &places.emplace_back(encode(place));
  }
  return history_.write();
}

/// Puts rows of keys into runs, and the list of those into `puts` if it changed.
Result<void> StateTable::put_keys(std::vector<Put>& puts, std::optional<std::string>& list) {
  bool ends = false;
  for (const auto& put : puts) {
    ends = ends || is_of(codec::Table::meta, put.key);
    if (!is_key(put.key)) continue;
    auto done = runs_.add(put.key.substr(1), put.value != nullptr ? std::optional(ByteView(*put.value)) : std::nullopt);
    if (!done.has_value()) return done;
  }
  std::erase_if(puts, [](const Put& put) { return is_key(put.key); });
  if (ends) {
    if (auto done = runs_.end_run(); !done.has_value()) return done;
  }
  list = runs_.take_list();
  if (list) puts.push_back({list_key, &*list});
  return {};
}

Result<void> StateTable::write(std::vector<Put> puts) {
  std::deque<std::string> places;
  std::optional<std::string> list;
  if (auto beside = put_history(puts, places); !beside.has_value()) return beside;
  if (auto beside = put_keys(puts, list); !beside.has_value()) return beside;
  if (puts.empty()) return {};
  auto done = in_transaction(session_, "cannot write the state", [&](WtTransaction& transaction) {
    for (const auto& put : puts) {
      transaction.run([&] {
        cursor_.set_key(put.key);
        return put.value != nullptr ? cursor_.put(*put.value) : cursor_.remove();
      });
    }
  });
  cursor_.reset();
  return done;
}

Result<void> StateTable::end_rows() {
  if (auto done = runs_.end_run(); !done.has_value()) return done;
  return write({});
}

Result<void> StateTable::import(std::vector<std::pair<std::string, std::string>> rows) {
  std::vector<Put> puts;
  puts.reserve(rows.size());
  for (auto& [key, value] : rows) {
    puts.push_back({key, &value});
    if (value.size() < large_value_bytes && !codec::has_references(value)) continue;
    if (is_key(key)) {
      const auto row = codec::view_key_row(value);
      if (!row.has_value()) return fail(row.error());
      if (row->value.size() < large_value_bytes) continue;
      value = codec::encode_key_value(*values_.import_key(ByteView(key).substr(1), *row));
      codec::mark_references(value);
      continue;
    }
    auto row = codec::decode_stored_row(static_cast<codec::Table>(key.front()), ByteView(key).substr(1), value);
    const auto refers = row.has_value() ? values_.import(*row) : fail(row.error());
    if (!refers.has_value()) return fail(refers.error());
    if (!*refers) continue;
    value = codec::encode_row(*row).value;
    codec::mark_references(value);
  }
  if (auto done = values_.write(session_, HistoryFiles::Writing::behind); !done.has_value()) return done;
  return write(std::move(puts));
}

Result<std::shared_ptr<const PinnedState>> StateTable::pin(Revision compacted, bool with_history) {
  PinnedState state{runs_.all(), {}, compacted};
  for (const codec::Table table : mvcc::tables) {
    if (table == codec::Table::history && !with_history) continue;
    auto done = own_rows::scan(cursor_, state_key(table, {}), {}, [&](ByteView key, ByteView value) -> Result<bool> {
      state.rows.push_back({table, std::string(key), std::string(value)});
      if (table != codec::Table::history) return true;
      const auto place = place_in(value);
      if (!place) return fail(Errc::corruption, uri_of(generation_) + ": a history row has no file location");
      state.first_history_file = std::min(state.first_history_file, place->file);
      return true;
    });
    if (!done.has_value()) return fail(done.error());
  }
  auto pinned = std::make_shared<const PinnedState>(std::move(state));
  std::erase_if(pins_, [](const auto& old) { return old.expired(); });
  pins_.push_back(pinned);
  return pinned;
}

bool StateTable::can_purge() const {
  return !index_is_behind_ && std::ranges::all_of(pins_, [](const auto& pin) { return pin.expired(); });
}

/// Rows lie in their files in the order of their revisions, so only the file of the oldest row has both live and compacted ones.
Result<void> StateTable::begin_purge(Revision compacted) {
  CONCLAVE_ASSERT(can_purge());
  values_.begin_purge();
  std::string oldest;
  std::vector<HistoryPlace> places;
  auto done = scan_places(state_key(codec::Table::history, {}), {}, [&](ByteView key, Revision, const HistoryPlace& place) {
    if (places.empty()) oldest = key;
    const bool is_same_file = places.empty() || places.front().file == place.file;
    if (is_same_file) places.push_back(place);
    return is_same_file;
  });
  if (!done.has_value() || history_.numbers().empty()) return done;
  const std::uint64_t file = places.empty() ? history_.numbers().back() : places.front().file;
  history_.erase_below(file);
  if (!places.empty()) done = trim_oldest_row(oldest, compacted, places);
  return done.and_then([&] { return history_.keep_only(file, std::move(places)); });
}

/// The oldest row may begin with compacted revisions. `places` are those of its file, its own first. Crash argument: the rest of the
/// row is written to a new place, so the old one stays whole until a checkpoint names the new one.
Result<void> StateTable::trim_oldest_row(ByteView key, Revision compacted, std::span<HistoryPlace> places) {
  auto decoded = history_.read(places.front()).and_then([&](const std::string& bytes) {
    return codec::decode_stored_row(codec::Table::history, key, bytes);
  });
  if (!decoded.has_value()) return fail(decoded.error());
  auto& row = std::get<mvcc::HistoryRow>(*decoded);
  const auto kept = std::ranges::find_if(row.batches, [&](const mvcc::EventBatchPtr& batch) { return batch->revision >= compacted; });
  if (kept == row.batches.begin() || kept == row.batches.end()) return {};
  const std::vector<mvcc::EventBatchPtr> dropped(row.batches.begin(), kept);
  row.batches.erase(row.batches.begin(), kept);
  std::vector<mvcc::KeyValuePtr*> references;
  find_references(*decoded, references);
  std::string bytes = codec::encode_history(row).value;
  if (!references.empty()) codec::mark_references(bytes);
  const auto place = history_.add_behind(places, bytes);
  if (!place.has_value()) return fail(place.error());
  places.front() = *place;
  const std::pair put(state_key(codec::Table::history, key), encode(*place));
  auto done = index_.move_row(session_, bytes, *place).and_then([&] { return own_rows::write(session_, cursor_, {&put, 1}, {}); });
  for (auto batch = dropped.begin(); done.has_value() && batch != dropped.end(); ++batch)
    done = values_.release_early(session_, **batch, row.last);
  return done;
}

Result<bool> StateTable::reclaim(std::size_t bytes, std::uint64_t data_bytes, Revision compacted, const DiskRoom& room) {
  if (auto zeroed = history_.zero_some(bytes); !zeroed.has_value() || *zeroed) return zeroed;
  const auto more = runs_.merge(bytes, data_bytes, room);
  if (!more.has_value()) {
    runs_.abandon_merge();
    return more;
  }
  if (auto done = write({}); !done.has_value()) return fail(done.error());
  if (*more) return true;
  for (const auto& pin : pins_) {
    if (const auto state = pin.lock()) compacted = std::min(compacted, state->compacted);
  }
  return values_.collect(session_, compacted, bytes, room);
}

Result<void> StateTable::erase_history(ByteView below) {
  const auto key = codec::number_of(below);
  if (!key.has_value()) return fail(key.error());
  const auto first = state_key(codec::Table::history, {});
  const auto end = state_key(codec::Table::history, below);
  // WiredTiger removes its last key too: the greatest one below `end` must be found first.
  cursor_.set_key(end);
  auto there = cursor_.seek_back();
  while (there.has_value() && *there && cursor_.text_key() >= end) there = cursor_.previous();
  if (!there.has_value()) return fail(there.error());
  const auto last = *there ? std::string(cursor_.text_key()) : std::string();
  cursor_.reset();
  history_.erase_below(*key);
  if (last < first) return {};
  auto done = in_transaction(session_, "cannot remove old history", [&](WtTransaction& transaction) {
    transaction.run([&] {
      cursor_.set_key(first);
      range_end_.set_key(last);
      return session_.truncate(cursor_.raw(), range_end_.raw());
    });
  });
  cursor_.reset();
  range_end_.reset();
  if (!done.has_value()) return done;
  return index_.erase_below(session_, Revision(*key));
}

Result<bool> StateTable::index_some(std::size_t bytes) {
  if (!index_is_behind_) return false;
  std::vector<std::pair<std::string, HistoryPlace>> rows;
  std::size_t taken = 0;
  const std::string after = index_.last_row().empty() ? std::string() : index_.last_row() + '\0';
  auto done = own_rows::scan(cursor_, state_key(codec::Table::history, {}), after, [&](ByteView key, ByteView value) -> Result<bool> {
    const auto place = place_in(value);
    if (!place) return fail(Errc::corruption, uri_of(generation_) + ": a history row has no file location");
    rows.emplace_back(key, *place);
    taken += place->bytes;
    return taken < bytes;
  });
  for (auto row = rows.begin(); done.has_value() && row != rows.end(); ++row)
    done = history_.read(row->second).and_then([&](const std::string& value) { return index_.add(session_, row->first, value, row->second); });
  if (!done.has_value()) return fail(done.error());
  index_is_behind_ = taken >= bytes;
  return index_is_behind_;
}

Revision StateTable::indexed() const {
  const Revision newest = index_.newest();
  return index_is_behind_ && !newest.is_zero() ? newest.prev() : newest;  // further parts of it may follow
}

Result<void> StateTable::scan_changes(const mvcc::KeyRange& keys, Revision at, const Revision& until, VersionIndex::Keys which,
                                      const VersionIndex::Visit& visit) {
  while (index_is_behind_) {
    if (const auto more = index_some(unindexed_bytes_max); !more.has_value()) return fail(more.error());
  }
  return index_.scan(session_, keys, at, until, which, visit);
}

Result<void> StateTable::scan(ByteView from, const Visit& visit) {
  ResolvedRows rows(values_, visit);
  auto stored = scan_stored(from, [&](codec::Table table, ByteView key, ByteView value) { return rows.add(table, key, value); });
  return stored.has_value() ? rows.flush().transform([](bool) {}) : stored;
}

/// The rows of keys are the first ones.
Result<void> StateTable::scan_stored(ByteView from, const Visit& visit) {
  if (from.empty() || is_key(from)) {
    const auto rows = runs_.scan(from.substr(from.empty() ? 0 : 1), std::numeric_limits<std::uint64_t>::max(),
                                 [&](ByteView key, ByteView value) { return visit(codec::Table::keys, key, value); });
    if (!rows.has_value()) return fail(rows.error());
    if (rows->enough) return {};
  }
  return scan_table(from, visit);
}

Result<void> StateTable::scan_small(codec::Table table, const Visit& visit) {
  return own_rows::scan(cursor_, state_key(table, {}), {}, [&](ByteView key, ByteView value) { return visit(table, key, value); });
}

Result<void> StateTable::scan_places(const std::string& prefix, ByteView from, const VisitPlace& visit) {
  return own_rows::scan(cursor_, prefix, from, [&](ByteView key, ByteView value) -> Result<bool> {
    const auto revision = codec::number_of(key.substr(0, 8));
    const auto place = place_in(value);
    if (!revision.has_value() || !place) return fail(Errc::corruption, uri_of(generation_) + ": a row has no file location");
    return visit(key, Revision(*revision), *place);
  });
}

/// Crash argument: until the next checkpoint the old place counts, which is as damaged as before.
Result<void> StateTable::shorten_history_row(ByteView key, HistoryPlace place, ByteView row) {
  if (auto done = history_.patch(place, row); !done.has_value()) return done;
  place.bytes = static_cast<std::uint32_t>(row.size());
  place.checksum = crc32c(row);
  const std::pair put(state_key(codec::Table::history, key), encode(place));
  if (auto done = own_rows::write(session_, cursor_, {&put, 1}, {}); !done.has_value()) return done;
  index_is_behind_ = true;
  return index_.clear(session_);
}

Result<void> StateTable::scan_sizes(Revision from, const std::function<void(Revision, std::uint64_t)>& visit) {
  for (const std::string& prefix : {state_key(codec::Table::history, {}), own_rows::value_place}) {
    auto done = scan_places(prefix, codec::history_key(from), [&](ByteView, Revision revision, const HistoryPlace& place) {
      visit(revision, place.bytes);
      return true;
    });
    if (!done.has_value()) return done;
  }
  return {};
}

Result<void> StateTable::scan_table(ByteView from, const Visit& visit) {
  if (!from.empty()) cursor_.set_key(from);
  auto there = from.empty() ? cursor_.next() : cursor_.seek();  // WiredTiger refuses an empty key
  Result<bool> more = true;
  while (there.has_value() && *there && cursor_.text_key() < list_key) {
    more = show(visit);
    if (!more.has_value() || !*more) break;
    there = cursor_.next();
  }
  cursor_.reset();
  if (!more.has_value()) return fail(more.error());
  if (!there.has_value()) return fail(there.error());
  return {};
}

Result<void> StateTable::scan_back(ByteView before, const Visit& visit) {
  cursor_.set_key(before);
  auto there = cursor_.seek_back();
  while (there.has_value() && *there && cursor_.text_key() >= before) there = cursor_.previous();
  Result<bool> more = true;
  while (there.has_value() && *there) {
    more = show(visit);
    if (!more.has_value() || !*more) break;
    there = cursor_.previous();
  }
  cursor_.reset();
  if (!more.has_value()) return fail(more.error());
  if (!there.has_value()) return fail(there.error());
  return {};
}

Result<std::optional<mvcc::MetaRow>> StateTable::meta() {
  const std::string key = state_key(codec::Table::meta, {});
  cursor_.set_key(key);
  const auto there = cursor_.search();
  if (!there.has_value()) return fail(there.error());
  if (!*there) return std::optional<mvcc::MetaRow>();
  auto row = codec::decode_row(codec::Table::meta, {}, cursor_.value());
  cursor_.reset();
  if (!row.has_value()) return fail(row.error());
  const auto* meta = std::get_if<mvcc::MetaRow>(&*row);
  if (meta == nullptr) return fail(Errc::corruption, uri_of(generation_) + ": the meta row has the wrong type");
  return std::optional(*meta);
}

Result<void> create_state_table(WtSession& session, std::uint64_t generation) { return session.create(uri_of(generation), table_config); }

Result<void> drop_state_table(WtConnection& connection, WtSession& session, std::uint64_t generation) {
  if (auto done = session.drop(uri_of(generation)); !done.has_value()) return done;
  if (auto done = drop_generation_files(history_directory(connection), generation); !done.has_value()) return done;
  if (auto done = drop_generation_files(value_directory(connection), generation); !done.has_value()) return done;
  return drop_generation_files(run_directory(connection), generation);
}

Result<void> keep_state_files(WtConnection& connection, std::uint64_t generation) {
  if (auto done = keep_generation_files(history_directory(connection), generation); !done.has_value()) return done;
  if (auto done = keep_generation_files(value_directory(connection), generation); !done.has_value()) return done;
  return keep_generation_files(run_directory(connection), generation);
}

Result<std::vector<std::uint64_t>> state_generations(WtSession& session) {
  WT_CURSOR* raw = nullptr;
  if (auto done = wt_check(session.raw()->open_cursor(session.raw(), "metadata:", nullptr, nullptr, &raw), "cannot list the tables",
                           session.raw());
      !done.has_value()) {
    return fail(done.error());
  }
  const WtCursor cursor(raw);
  std::vector<std::uint64_t> generations;
  int code = 0;
  while ((code = raw->next(raw)) == 0) {
    const char* key = nullptr;
    if ((code = raw->get_key(raw, &key)) != 0) break;
    const std::string_view name(key);
    if (!name.starts_with(uri_prefix)) continue;
    if (const auto generation = parse_whole_number<std::uint64_t>(name.substr(uri_prefix.size()))) generations.push_back(*generation);
  }
  if (code != WT_NOTFOUND) return fail(wt_error(code, "cannot list the tables", session.raw()));
  return generations;
}

}  // namespace conclave::storage
