#include "row_file.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace conclave::gateway {
namespace {

/// With less the member would begin to refuse what grows.
constexpr std::uint64_t room_left_min = 1024ULL * 1024 * 1024;

}  // namespace

Result<std::unique_ptr<RowFile>> RowFile::open(const std::string& directory) {
  std::string name = directory + "/snapshot-XXXXXX";
  const int file = ::mkostemp(name.data(), O_CLOEXEC);
  if (file < 0) return fail(Errc::io_error, "no file for a snapshot in " + directory + ": " + std::strerror(errno));
  ::unlink(name.c_str());
  return std::unique_ptr<RowFile>(new RowFile(file));
}

RowFile::~RowFile() { ::close(file_); }

void RowFile::add(Revision revision, std::string_view row) {
  places_.push_back({revision.value(), end_, static_cast<std::uint32_t>(row.size())});
  waiting_.append(row);
  end_ += row.size();
}

Result<void> RowFile::write() {
  struct statvfs disk {};
  if (::fstatvfs(file_, &disk) == 0 && disk.f_bavail * disk.f_frsize < room_left_min + waiting_.size())
    return fail(Errc::io_error, "a snapshot is put together on the member's disk, which has no room for it");
  std::string_view rest = waiting_;
  while (!rest.empty()) {
    const ssize_t written = ::write(file_, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return fail(Errc::io_error, std::string("cannot put a snapshot together: ") + std::strerror(errno));
    rest.remove_prefix(static_cast<std::size_t>(written));
  }
  waiting_.clear();
  return {};
}

/// What is new becomes a sorted run. Runs of about the same length are merged: so each row is merged a few times, and only the last
/// merges are long.
void RowFile::sort(bool all) {
  const auto at = [this](std::size_t place) { return places_.begin() + static_cast<std::ptrdiff_t>(place); };
  if (sorted_ < places_.size()) {
    std::stable_sort(at(sorted_), places_.end());
    runs_.push_back(std::exchange(sorted_, places_.size()));
  }
  while (runs_.size() > 1) {
    const std::size_t before = runs_[runs_.size() - 2];
    const std::size_t last = runs_.back();
    if (!all && last - before >= 2 * (places_.size() - last)) return;
    std::inplace_merge(at(before), at(last), places_.end());
    runs_.pop_back();
  }
}

Result<void> RowFile::settle(bool all) {
  if (auto written = write(); !written.has_value()) return written;
  sort(all);
  return {};
}

void RowFile::read(std::size_t row, std::string& to) {
  const std::size_t from = to.size();
  const Place& place = places_[row];
  to.resize(from + place.bytes);
  for (std::size_t done = 0; done < place.bytes;) {
    const ssize_t size = ::pread(file_, to.data() + from + done, place.bytes - done, static_cast<off_t>(place.offset + done));
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) {
      failed_ = true;
      return;
    }
    done += static_cast<std::size_t>(size);
  }
}

}  // namespace conclave::gateway
