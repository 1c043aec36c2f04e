#include "history_files.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "conclave/base/little_endian.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/storage/volume.hpp"
#include "generation_files.hpp"
#include "place_reader.hpp"

namespace conclave::storage {
namespace {

constexpr std::uint64_t place_mark = 0x8000000000000001;
constexpr std::size_t place_bytes = 32;

/// So many stay open for reading.
constexpr std::size_t open_files_max = 16;
constexpr std::uint64_t dead_piece_bytes_max = 256 << 10;

}  // namespace

std::string encode(const HistoryPlace& place) {
  std::string bytes;
  bytes.reserve(place_bytes);
  put_little_endian(bytes, place_mark);
  put_little_endian(bytes, place.file);
  put_little_endian(bytes, place.offset);
  put_little_endian(bytes, place.bytes);
  put_little_endian(bytes, place.checksum);
  return bytes;
}

std::optional<HistoryPlace> place_in(ByteView value) {
  if (value.size() != place_bytes || get_little_endian<std::uint64_t>(value, 0) != place_mark) return std::nullopt;
  return HistoryPlace{get_little_endian<std::uint64_t>(value, 8), get_little_endian<std::uint64_t>(value, 16),
                      get_little_endian<std::uint32_t>(value, 24), get_little_endian<std::uint32_t>(value, 28)};
}

Result<HistoryFiles> HistoryFiles::open(std::filesystem::path directory, std::uint64_t generation,
                                        std::optional<std::uint64_t> newest, std::string noun) {
  HistoryFiles files;
  files.noun_ = std::move(noun);
  files.directory_ = std::move(directory);
  files.generation_ = generation;
  files.file_bytes_ = file_bytes_for(volume_bytes(files.directory_));
  if (auto done = make_generation_directory(files.directory_); !done.has_value()) return fail(done.error());
  if (auto done = files.find(newest); !done.has_value()) return fail(done.error());
  return files;
}

std::filesystem::path HistoryFiles::path_of(std::uint64_t number) const { return generation_file(directory_, generation_, number); }

/// Crash argument: a file that begins behind the table's newest row holds only rows of transactions that the crash took back.
Result<void> HistoryFiles::find(std::optional<std::uint64_t> newest) {
  const auto numbers = generation_numbers(directory_, generation_);
  if (!numbers.has_value()) return fail(numbers.error());
  for (const auto number : *numbers) {
    if (newest && number <= *newest) {
      files_.push_back(number);
    } else if (auto done = remove_file(path_of(number)); !done.has_value()) {
      return done;
    }
  }
  return {};
}

HistoryPlace HistoryFiles::add(std::uint64_t key, ByteView row) {
  if (std::exchange(last_key_, key) != key && end_ >= file_bytes_ && added_.size() == 0) out_.reset();  // write() flushes it
  if (out_ == nullptr && added_.size() == 0) {
    CONCLAVE_ASSERT_MSG(files_.empty() || files_.back() < key, "rows of history that do not ascend");
    files_.push_back(key);
    end_ = 0;
  }
  const HistoryPlace place{files_.back(), end_ + added_.size(), static_cast<std::uint32_t>(row.size()), crc32c(row)};
  added_.append(row);
  return place;
}

Result<void> HistoryFiles::open_for_appends(std::uint64_t number) {
  return File::open(path_of(number), File::Mode::write_direct).transform([&](File out) {
    out_ = std::make_shared<const File>(std::move(out));
  });
}

Result<void> HistoryFiles::await_write() {
  if (!behind_->work) return {};
  auto written = behind_->work->get();
  behind_->work.reset();
  return written;
}

Result<void> HistoryFiles::write(Writing writing) {
  if (added_.size() == 0) return {};
  if (auto done = await_write(); !done.has_value()) return done;
  if (out_ == nullptr) {
    auto fresh = File::open(path_of(files_.back()), File::Mode::create_empty);
    if (!fresh.has_value()) return fail(fresh.error());
    if (auto done = open_for_appends(files_.back()); !done.has_value()) return done;
    begun_ = true;
  }
  const ByteView bytes = added_.blocks();
  const std::uint64_t offset = std::exchange(end_, end_ + bytes.size());
  const bool is_full = end_ >= file_bytes_;
  written_ = !is_full;
  const auto append = [out = out_, offset, bytes, is_full] {
    return out->write_at(offset, bytes).and_then([&] { return is_full ? out->sync_data() : Result<void>(); });
  };
  Result<void> written;
  if (writing == Writing::behind) {
    std::swap(added_, behind_->bytes);
    behind_->work.emplace(append);
  } else {
    written = append();
  }
  added_.clear();
  return written;
}

/// Crash argument: a checkpoint of the table begins after this, and refers to nothing that was not written before.
Result<void> HistoryFiles::flush() {
  if (auto done = await_write(); !done.has_value()) return done;
  if (const File patched = std::exchange(patched_, {}); patched.is_open()) {
    if (auto done = patched.sync_data(); !done.has_value()) return done;
  }
  if (std::exchange(written_, false)) {
    if (auto done = out_->sync_data(); !done.has_value()) return done;
  }
  if (std::exchange(begun_, false)) {
    if (auto done = sync_directory(directory_); !done.has_value()) return done;
  }
  return {};
}

Result<void> HistoryFiles::end_file() {
  CONCLAVE_ASSERT(added_.size() == 0);
  auto flushed = flush();
  out_.reset();
  return flushed;
}

Result<std::string> HistoryFiles::read(const HistoryPlace& place) {
  std::string row;
  if (auto done = read_all({&place, 1}, Reading::cached, [&](std::size_t, ByteView bytes) { row = bytes; }); !done.has_value())
    return fail(done.error());
  return row;
}

/// Some files at a time, because a member has few descriptors to spare.
Result<void> HistoryFiles::read_all(std::span<const HistoryPlace> places, Reading reading, const Take& take) {
  if (auto done = await_write(); !done.has_value()) return done;
  std::vector<std::size_t> order(places.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [&](std::size_t index) { return places[index].file; });
  std::map<std::uint64_t, File> direct;
  auto& files = reading == Reading::cached ? in_ : direct;
  for (std::size_t first = 0; first < order.size();) {
    std::vector<HistoryPlace> some;
    for (std::size_t next = first; next < order.size(); some.push_back(places[order[next++]])) {
      const std::uint64_t number = places[order[next]].file;
      if (files.contains(number)) continue;
      if (files.size() == open_files_max && !some.empty()) break;
      if (files.size() == open_files_max) files.clear();
      auto in = File::open_expected(path_of(number), reading == Reading::cached ? File::Mode::read : File::Mode::read_direct);
      if (!in.has_value()) return fail(in.error());
      files.emplace(number, std::move(*in));
    }
    auto done = read_places(files, some, reading, noun_, [&](std::size_t index, ByteView bytes) { take(order[first + index], bytes); });
    if (!done.has_value()) return done;
    first += some.size();
  }
  return {};
}

Result<void> HistoryFiles::verify(std::span<const HistoryPlace> places, const std::function<void(std::size_t, const Error&)>& damaged) {
  // Else later rows would go to a file that has been deleted.
  if (out_ != nullptr && !out_->is_linked().value_or(false)) {
    if (auto done = open_for_patches(files_.back()); !done.has_value()) return done;
  }
  const auto ignore = [](std::size_t, ByteView) {};
  if (read_all(places, Reading::direct, ignore).has_value()) return {};
  for (std::size_t index = 0; index < places.size(); ++index) {
    const auto read = read_all(places.subspan(index, 1), Reading::direct, ignore);
    if (!read.has_value() && read.error().code != Errc::corruption) return read;
    if (!read.has_value()) damaged(index, read.error());
  }
  return {};
}

Result<void> HistoryFiles::open_for_patches(std::uint64_t number) {
  if (patched_.is_open() && patched_.path() == path_of(number) && patched_.is_linked().value_or(false)) return {};
  if (auto done = flush(); !done.has_value()) return done;
  if (auto done = make_generation_directory(directory_); !done.has_value()) return done;
  auto file = File::open(path_of(number), File::Mode::write);
  if (!file.has_value()) return fail(file.error());
  patched_ = std::move(*file);
  begun_ = true;
  in_.erase(number);
  if (const auto at = std::ranges::lower_bound(files_, number); at == files_.end() || *at != number) files_.insert(at, number);
  return is_appended_to(number) ? open_for_appends(number) : Result<void>();
}

/// Crash argument: a torn write leaves the neighbours in its blocks as they were, and this place as damaged as it was.
Result<void> HistoryFiles::patch(const HistoryPlace& place, ByteView bytes) {
  CONCLAVE_ASSERT(bytes.size() <= place.bytes);
  if (auto done = open_for_patches(place.file); !done.has_value()) return done;
  auto written = patched_.write_at(place.offset, bytes);
  if (written.has_value()) return written;
  // A bad sector that cannot be written again is damage that only a new directory ends. A read tells it from a full disk.
  const auto read = patched_.read_at(place.offset, bytes.size());
  return read.has_value() ? written : fail(read.error());
}

Result<std::uint64_t> HistoryFiles::size_of(std::uint64_t number) const {
  return File::open_expected(path_of(number), File::Mode::read).and_then(&File::size);
}

/// A damaged file may be shorter than its places, which a repair will fill again.
Result<HistoryPlace> HistoryFiles::add_behind(std::span<const HistoryPlace> others, ByteView row) {
  CONCLAVE_ASSERT(!others.empty());
  CONCLAVE_ASSERT(added_.size() == 0);
  const std::uint64_t number = others.front().file;
  const auto size = size_of(number);
  if (!size.has_value()) return fail(size.error());
  std::uint64_t end = std::max(*size, is_appended_to(number) ? end_ : 0);
  for (const HistoryPlace& other : others) end = std::max(end, other.offset + other.bytes);
  end = (end + block_bytes - 1) / block_bytes * block_bytes;
  DirectBuffer padded;
  padded.append(row);
  const ByteView blocks = padded.blocks();
  if (auto done = patch({number, end, static_cast<std::uint32_t>(blocks.size())}, blocks); !done.has_value()) return fail(done.error());
  if (is_appended_to(number)) end_ = end + blocks.size();
  return HistoryPlace{number, end, static_cast<std::uint32_t>(row.size()), crc32c(row)};
}

Result<void> HistoryFiles::keep_only(std::uint64_t number, std::vector<HistoryPlace> places) {
  const auto size = size_of(number);
  if (!size.has_value()) return fail(size.error());
  places.push_back({number, *size});
  std::ranges::sort(places, {}, &HistoryPlace::offset);
  dead_.clear();
  std::uint64_t next = 0;
  for (const HistoryPlace& place : places) {
    for (; next < place.offset; next += dead_.back().bytes)
      dead_.push_back({number, next, static_cast<std::uint32_t>(std::min(place.offset - next, dead_piece_bytes_max))});
    next = std::max(next, place.offset + place.bytes);
  }
  return {};
}

/// Crash argument: no checkpoint that a crash can return to refers to these bytes, and their neighbours are as safe as in patch().
/// Most of them are zeros already, from padding or an earlier purge, and are only read.
Result<bool> HistoryFiles::zero_some(std::size_t bytes) {
  if (dead_.empty()) return false;
  // After an error the rest is left to the next purge.
  std::deque<HistoryPlace> dead = std::exchange(dead_, {});
  const auto file = File::open_expected(path_of(dead.front().file), File::Mode::read);
  if (!file.has_value()) return fail(file.error());
  for (std::size_t taken = 0; taken < bytes && !dead.empty(); dead.pop_front()) {
    const auto old = file->read_at(dead.front().offset, dead.front().bytes);
    if (!old.has_value() && old.error().code != Errc::corruption) return fail(old.error());
    taken += std::max<std::size_t>(dead.front().bytes, block_bytes);
    // A bad sector that nothing refers to is no damage.
    if (!old.has_value() || old->find_first_not_of('\0') == std::string::npos) continue;
    if (auto done = patch(dead.front(), std::string(old->size(), '\0')); !done.has_value()) return fail(done.error());
  }
  dead_ = std::move(dead);
  return flush().transform([] { return true; });
}

void HistoryFiles::erase(std::uint64_t number) {
  std::erase(files_, number);
  erased_.push_back(number);
}

void HistoryFiles::erase_below(std::uint64_t key) {
  while (files_.size() > 1 && files_[1] <= key) {
    erased_.push_back(files_.front());
    files_.pop_front();
  }
}

/// Crash argument: the checkpoint that a crash returns to has no row in them. Files that come back, or were only shortened, go with
/// the next ones. Rows are read one at a time, so nobody reads them.
std::vector<std::filesystem::path> HistoryFiles::take_erased(std::uint64_t pinned) {
  std::vector<std::filesystem::path> paths;
  for (const auto number : std::exchange(erased_, {})) {
    if (number >= pinned) {
      erased_.push_back(number);
      continue;
    }
    in_.erase(number);
    paths.push_back(path_of(number));
  }
  return paths;
}

}  // namespace conclave::storage
