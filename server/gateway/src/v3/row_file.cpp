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

/// Stay well above the disk-low threshold, at which the member would reject writes.
constexpr std::uint64_t free_bytes_min = 1024ULL * 1024 * 1024;

}  // namespace

Result<std::unique_ptr<RowFile>> RowFile::open(const std::string& directory) {
  std::string name = directory + "/snapshot-XXXXXX";
  const int file = ::mkostemp(name.data(), O_CLOEXEC);
  if (file < 0)
    return fail(Errc::io_error, "cannot create a temporary file for the snapshot in " + directory + ": " + std::strerror(errno));
  ::unlink(name.c_str());
  return std::unique_ptr<RowFile>(new RowFile(file));
}

RowFile::~RowFile() { ::close(file_); }

void RowFile::add(Revision revision, std::string_view row) {
  locations_.push_back({revision.value(), end_, static_cast<std::uint32_t>(row.size())});
  unwritten_.append(row);
  end_ += row.size();
}

Result<void> RowFile::write() {
  struct statvfs disk {};
  if (::fstatvfs(file_, &disk) == 0 && disk.f_bavail * disk.f_frsize < free_bytes_min + unwritten_.size())
    return fail(Errc::io_error, "not enough disk space on this member to build the snapshot; 1 GiB must stay free");
  std::string_view rest = unwritten_;
  while (!rest.empty()) {
    const ssize_t written = ::write(file_, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return fail(Errc::io_error, std::string("cannot write the temporary snapshot file: ") + std::strerror(errno));
    rest.remove_prefix(static_cast<std::size_t>(written));
  }
  unwritten_.clear();
  return {};
}

/// Sorts the new rows into a run, and merges runs of similar length. Each row is then merged only a few times, and only the last
/// merges take long.
void RowFile::sort(bool all) {
  const auto at = [this](std::size_t row) { return locations_.begin() + static_cast<std::ptrdiff_t>(row); };
  if (sorted_ < locations_.size()) {
    std::stable_sort(at(sorted_), locations_.end());
    runs_.push_back(std::exchange(sorted_, locations_.size()));
  }
  while (runs_.size() > 1) {
    const std::size_t before = runs_[runs_.size() - 2];
    const std::size_t last = runs_.back();
    if (!all && last - before >= 2 * (locations_.size() - last)) return;
    std::inplace_merge(at(before), at(last), locations_.end());
    runs_.pop_back();
  }
}

Result<void> RowFile::flush(bool all) {
  if (auto written = write(); !written.has_value()) return written;
  sort(all);
  return {};
}

void RowFile::read(std::size_t row, std::string& to) {
  const std::size_t from = to.size();
  const Location& location = locations_[row];
  to.resize(from + location.bytes);
  for (std::size_t done = 0; done < location.bytes;) {
    const ssize_t size = ::pread(file_, to.data() + from + done, location.bytes - done, static_cast<off_t>(location.offset + done));
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) {
      failed_ = true;
      return;
    }
    done += static_cast<std::size_t>(size);
  }
}

}  // namespace conclave::gateway
