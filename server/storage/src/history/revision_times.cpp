#include "revision_times.hpp"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "conclave/base/crc32c.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/storage/check.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t note_bytes = 20;      // time, revision, checksum of both
constexpr std::size_t notes_max = 100'000;  // a day and more of notes each second; then the older half is thinned
constexpr std::size_t notes_in_answer = 20'000;

std::string encode_note(const engine::RevisionTime& note) {
  std::string bytes;
  put_little_endian(bytes, static_cast<std::uint64_t>(note.millis));
  put_little_endian(bytes, note.revision.value());
  put_little_endian(bytes, crc32c(bytes));
  return bytes;
}

/// Only the first note of a revision counts.
bool is_later(const engine::RevisionTime& note, const std::deque<engine::RevisionTime>& notes) {
  return notes.empty() || notes.back().revision < note.revision;
}

}  // namespace

std::optional<std::int64_t> last_write_millis(const std::filesystem::path& directory) {
  constexpr std::uint64_t notes_read = 16;  // the last ones may be torn
  const auto file = File::open(directory / "TIMES", File::Mode::read);
  const std::uint64_t count = file.has_value() ? file->size().value_or(0) / note_bytes : 0;
  if (count == 0) return std::nullopt;
  const std::string tail = file->read_at((count - std::min(count, notes_read)) * note_bytes, notes_read * note_bytes).value_or("");
  std::optional<std::int64_t> millis;
  for (ByteView rest = tail; rest.size() >= note_bytes; rest.remove_prefix(note_bytes)) {
    if (crc32c(rest.substr(0, 16)) == get_little_endian<std::uint32_t>(rest, 16))
      millis = static_cast<std::int64_t>(get_little_endian<std::uint64_t>(rest, 0));
  }
  return millis;
}

Result<RevisionTimes> RevisionTimes::open(const std::filesystem::path& root) {
  RevisionTimes times;
  times.path_ = root / "TIMES";
  auto file = File::open(times.path_, File::Mode::write);
  if (!file.has_value()) return fail(file.error());
  times.file_ = std::move(*file);
  const auto bytes = read_file(times.path_);
  if (!bytes.has_value()) return fail(bytes.error());
  for (ByteView rest = *bytes; rest.size() >= note_bytes; rest.remove_prefix(note_bytes)) {
    if (crc32c(rest.substr(0, 16)) != get_little_endian<std::uint32_t>(rest, 16)) continue;
    const engine::RevisionTime note{static_cast<std::int64_t>(get_little_endian<std::uint64_t>(rest, 0)),
                                    Revision(get_little_endian<std::uint64_t>(rest, 8))};
    if (is_later(note, times.notes_)) times.notes_.push_back(note);
  }
  times.written_ = bytes->size() / note_bytes * note_bytes;
  return times;
}

Result<void> RevisionTimes::rewrite() {
  std::string bytes;
  for (const auto& note : notes_) bytes += encode_note(note);
  if (auto done = write_file_atomically(path_, bytes); !done.has_value()) return done;
  auto file = File::open(path_, File::Mode::write);
  if (!file.has_value()) return fail(file.error());
  file_ = std::move(*file);
  written_ = bytes.size();
  return {};
}

/// One note at or before the oldest revision stays: it gives the time at which that revision was reached.
void RevisionTimes::forget_before(Revision oldest) {
  while (notes_.size() > 1 && notes_[1].revision <= oldest) notes_.pop_front();
  if (notes_.size() < notes_max) return;
  // A history may last for years. Its older half loses the notes that matter least, so that the error of a time stays a small part
  // of its age.
  std::vector<std::pair<double, std::size_t>> gaps;
  for (std::size_t i = 1; i < notes_.size() / 2; i += 2) {
    const double age = std::abs(static_cast<double>(notes_.back().millis - notes_[i].millis)) + 1;
    gaps.emplace_back(std::abs(static_cast<double>(notes_[i + 1].millis - notes_[i - 1].millis)) / age, i);
  }
  std::ranges::sort(gaps);
  gaps.resize(gaps.size() / 2);
  std::vector<bool> goes(notes_.size());
  for (const auto& [gap, i] : gaps) goes[i] = true;
  std::deque<engine::RevisionTime> kept;
  for (std::size_t i = 0; i < notes_.size(); ++i)
    if (!goes[i]) kept.push_back(notes_[i]);
  notes_ = std::move(kept);
}

Result<void> RevisionTimes::note(std::int64_t millis, Revision revision, Revision oldest) {
  const engine::RevisionTime note{millis, revision};
  if (!is_later(note, notes_)) return {};
  notes_.push_back(note);
  forget_before(oldest);
  if (written_ > 2 * note_bytes * std::max<std::size_t>(notes_.size(), 1000)) return rewrite();
  if (auto done = file_.write_at(written_, encode_note(note)); !done.has_value()) return done;
  written_ += note_bytes;
  return {};
}

engine::TimesRead RevisionTimes::read(std::uint64_t token, Revision from) const {
  auto first = std::ranges::upper_bound(notes_, from, {}, &engine::RevisionTime::revision);
  if (first != notes_.begin()) --first;
  const auto left = static_cast<std::size_t>(notes_.end() - first);
  const std::size_t count = std::min(left, notes_in_answer);
  return {token, {first, first + static_cast<std::ptrdiff_t>(count)}, count < left};
}

std::optional<std::int64_t> RevisionTimes::reached_by(Revision revision) const {
  const auto note = std::ranges::lower_bound(notes_, revision, {}, &engine::RevisionTime::revision);
  return note == notes_.end() ? std::nullopt : std::optional(note->millis);
}

}  // namespace conclave::storage
