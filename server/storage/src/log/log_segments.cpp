#include "log_segments.hpp"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>

#include "conclave/base/format.hpp"
#include "conclave/base/parse_number.hpp"
#include "removal.hpp"

namespace conclave::storage {
namespace {

constexpr std::string_view extension = ".segment";
constexpr std::size_t name_digits = 16;
constexpr std::size_t read_bytes = std::size_t{256} << 10;

/// As many segments as the log of a small state has when it is cut. To remove and reserve them each time costs the disk more than
/// to keep them, and keeps flushes waiting.
constexpr std::size_t spares_max = 4;
/// As many as the longest log has. More wait only if they come faster than they go, and then room counts more than time.
constexpr std::size_t gone_max = 16;
constexpr std::string_view gone_extension = ".gone";

std::optional<std::uint64_t> number_of(const std::string& name) {
  if (name.size() != name_digits + extension.size() || !name.ends_with(extension)) return std::nullopt;
  return parse_whole_number<std::uint64_t>(name.substr(0, name_digits), 16);
}

Result<void> make_file(const std::filesystem::path& path, std::size_t bytes) {
  auto file = File::open(path, File::Mode::create_empty);
  if (!file.has_value()) return fail(file.error());
  if (auto done = file->reserve(bytes); !done.has_value()) return done;
  return file->sync_data();
}

}  // namespace

Result<std::vector<std::uint64_t>> SegmentDirectory::numbers() const {
  std::vector<std::uint64_t> found;
  std::error_code code;
  for (std::filesystem::directory_iterator it(path_, code), end; !code && it != end; it.increment(code)) {
    if (const auto number = number_of(it->path().filename().string())) found.push_back(*number);
  }
  if (code) return fail(Errc::io_error, "cannot list " + path_.string() + ": " + code.message());
  std::sort(found.begin(), found.end());
  return found;
}

std::filesystem::path SegmentDirectory::path_of(std::uint64_t number) const {
  return path_ / formatted("{:0{}x}{}", number, name_digits, extension);
}

Result<SegmentPtr> SegmentDirectory::open(std::uint64_t number, raft::EntryId after, std::uint32_t after_checksum,
                                          File::Mode mode) const {
  auto file = File::open_expected(path_of(number), mode);
  if (!file.has_value()) return fail(file.error());
  const auto bytes = file->size();
  if (!bytes.has_value()) return fail(bytes.error());
  return std::make_shared<const Segment>(Segment{number, std::move(*file), *bytes, after, after_checksum});
}

std::filesystem::path SegmentDirectory::spare(std::size_t place) const {
  return path_ / (place == 0 ? "spare" : "spare." + std::to_string(place));
}

/// A file of another size, of which the settings made it, is as good as none.
Result<std::optional<std::size_t>> SegmentDirectory::find_spare(bool there) const {
  for (std::size_t place = 0; place < spares_max; ++place) {
    std::error_code code;
    const auto bytes = std::filesystem::file_size(spare(place), code);
    if (code && code != std::errc::no_such_file_or_directory) {
      return fail(Errc::io_error, "cannot stat " + spare(place).string() + ": " + code.message());
    }
    if ((!code && bytes == segment_bytes_) == there) return std::optional(place);
  }
  return std::optional<std::size_t>();
}

/// Crash argument: a file under a segment's name without a record of that segment at its start is an unfinished beginning, which
/// recovery takes away again. The name is durable before anything is written: a file that was cut would otherwise hold records of
/// the new segment under the name of the old one.
Result<void> SegmentDirectory::make(std::uint64_t number, std::size_t bytes) {
  const auto had_spare = take_spare(number, bytes);
  if (!had_spare.has_value()) return fail(had_spare.error());
  if (!*had_spare) {
    if (auto done = make_file(path_of(number), std::max(bytes, segment_bytes_)); !done.has_value()) return done;
  }
  return sync();
}

Result<bool> SegmentDirectory::take_spare(std::uint64_t number, std::size_t bytes) {
  if (bytes > segment_bytes_) return false;
  const std::scoped_lock lock(*mutex_);
  const auto place = find_spare(true);
  if (!place.has_value()) return fail(place.error());
  if (!*place) return false;
  if (auto done = rename_file(spare(**place), path_of(number)); !done.has_value()) return fail(done.error());
  return true;
}

Result<void> SegmentDirectory::retire(std::uint64_t number, bool reusable) {
  std::error_code code;
  if (reusable && std::filesystem::file_size(path_of(number), code) == segment_bytes_ && !code) {
    const std::scoped_lock lock(*mutex_);
    const auto place = find_spare(false);
    if (!place.has_value()) return fail(place.error());
    if (*place && number >= reused_from_) return rename_file(path_of(number), spare(**place));
    if (gone().size() < gone_max) return rename_file(path_of(number), path_of(number).replace_extension(gone_extension));
  }
  return remove_file(path_of(number));
}

std::vector<std::filesystem::path> SegmentDirectory::gone() const {
  std::vector<std::filesystem::path> found;
  std::error_code code;
  for (std::filesystem::directory_iterator it(path_, code), end; !code && it != end; it.increment(code)) {
    if (it->path().extension() == gone_extension) found.push_back(it->path());
  }
  std::sort(found.begin(), found.end());
  return found;
}

/// Crash argument: the new name is durable before the first piece goes. Under its old one a shortened segment would be damage.
Result<bool> SegmentDirectory::remove_some() {
  auto files = gone();
  if (files.empty()) return false;
  std::error_code code;
  if (std::filesystem::file_size(files.front(), code) >= segment_bytes_) {
    if (auto done = sync(); !done.has_value()) return fail(done.error());
  }
  Removal removal;
  removal.add(std::move(files));
  return removal.step();
}

Result<void> SegmentDirectory::prepare_spare() {
  {
    const std::scoped_lock lock(*mutex_);
    const auto place = find_spare(true);
    if (!place.has_value()) return fail(place.error());
    if (*place || !makes_spares_) return {};
  }
  const auto beside = reserve_beside();
  if (!beside.has_value()) return fail(beside.error());
  const std::scoped_lock lock(*mutex_);
  const auto place = find_spare(false);
  if (!place.has_value()) return fail(place.error());
  return *place ? rename_file(*beside, spare(**place)) : remove_file(*beside);
}

Result<std::filesystem::path> SegmentDirectory::reserve_beside() const {
  auto beside = spare(0);
  beside += ".new";
  if (auto done = make_file(beside, segment_bytes_); !done.has_value()) {
    static_cast<void>(remove_file(beside));  // what it reserved until the disk was full
    return fail(done.error());
  }
  return beside;
}

/// The new file comes first, so that a disk that has just filled does not cost the log its next segment.
Result<void> SegmentDirectory::renew_spares() {
  const auto beside = reserve_beside();
  if (!beside.has_value()) return fail(beside.error());
  const std::scoped_lock lock(*mutex_);
  for (std::size_t place = 0; place < spares_max; ++place) {
    const auto there = is_there(spare(place));
    if (!there.has_value()) return fail(there.error());
    if (!*there) continue;
    if (auto done = rename_file(spare(place), spare(place).concat(gone_extension)); !done.has_value()) return done;
  }
  return rename_file(*beside, spare(0)).transform([this] { reused_from_ = UINT64_MAX; });
}

void SegmentDirectory::reuse_from(std::uint64_t number) {
  const std::scoped_lock lock(*mutex_);
  reused_from_ = number;
}

void SegmentDirectory::drop_from_cache() const {
  for (const std::uint64_t number : numbers().value_or(std::vector<std::uint64_t>()))
    if (const auto file = File::open(path_of(number), File::Mode::read)) file->drop_from_cache();
}

void SegmentDirectory::allow_new_spares(bool allowed) {
  const std::scoped_lock lock(*mutex_);
  makes_spares_ = allowed;
}

std::size_t SegmentDirectory::cost_of_next() const { return find_spare(true).value_or(std::nullopt) ? 0 : segment_bytes_; }

void SegmentDirectory::drop_extra_spares() {
  const std::scoped_lock lock(*mutex_);
  const std::size_t kept = find_spare(true).value_or(std::nullopt).value_or(0);
  for (std::size_t place = kept + 1; place < spares_max; ++place) static_cast<void>(remove_file(spare(place)));
}

Result<ByteView> RecordScanner::bytes_at(std::uint64_t offset, std::size_t count) {
  if (offset < buffer_at_ || offset + count > buffer_at_ + buffer_.size()) {
    const auto wanted = std::max(count, read_bytes);
    const auto have = segment_.file.read_into(buffer_.hold(wanted), offset, wanted);
    if (!have.has_value()) return fail(have.error());
    buffer_.shorten(*have);
    buffer_at_ = offset;
  }
  return buffer_.view().substr(offset - buffer_at_, count);
}

Result<std::optional<Record>> RecordScanner::next() {
  const auto first = bytes_at(next_, block_bytes);
  if (!first.has_value()) return fail(first.error());
  const auto size = record_size(*first, segment_.number);
  if (!size || *size > segment_.bytes - next_) return std::optional<Record>();
  const auto all = bytes_at(next_, *size);
  if (!all.has_value()) return fail(all.error());
  if (all->size() < *size) return std::optional<Record>();
  auto record = read_record(*all);
  if (!record.has_value()) {
    return fail(record.error().code,
                segment_.file.path().string() + " at offset " + std::to_string(next_) + ": " + record.error().context);
  }
  if (*record) {
    offset_ = next_;
    next_ += *size;
  }
  return record;
}

}  // namespace conclave::storage
