#include "conclave/program/atomic_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "conclave/posix/read_file.hpp"

namespace conclave::program {
namespace {

/// Opens and empties a file under a lock, so that what a dead writer left is used again and a living writer is not disturbed.
Result<int> open_alone(const std::string& name, ::mode_t mode) {
  const int descriptor = ::open(name.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, mode);
  if (const int number = errno; descriptor < 0) return posix::file_error("create", name, number);
  struct ::stat opened{};
  struct ::stat named{};
  // Other errors mean that the file system has no locks. The lock is also free if its holder has just renamed the file.
  const bool is_busy = (::flock(descriptor, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) || ::fstat(descriptor, &opened) != 0 ||
                       ::stat(name.c_str(), &named) != 0 || opened.st_ino != named.st_ino;
  if (!is_busy && (opened.st_size == 0 || ::ftruncate(descriptor, 0) == 0)) return descriptor;
  const int number = errno;
  ::close(descriptor);
  return is_busy ? fail(Errc::io_error, "cannot create " + name + ": another process is writing it")
                 : posix::file_error("truncate", name, number);
}

Result<int> open_unique(std::string& name, std::size_t suffix_bytes) {
  const int descriptor = ::mkostemps(name.data(), static_cast<int>(suffix_bytes), O_CLOEXEC);
  if (const int number = errno; descriptor < 0) return posix::file_error("create", name, number);
  return descriptor;
}

}  // namespace

Result<AtomicFile> AtomicFile::create(const std::filesystem::path& path, const FileOptions& options) {
  constexpr std::string_view unique = ".XXXXXX";
  const std::string_view suffix = options.suffix.empty() ? unique : options.suffix;
  std::string name = path.string() + std::string(suffix);
  const auto descriptor =
      suffix.starts_with(unique) ? open_unique(name, suffix.size() - unique.size()) : open_alone(name, options.mode);
  if (!descriptor) return fail(descriptor.error());
  AtomicFile file;
  file.descriptor_ = *descriptor;
  file.path_ = path;
  file.temporary_ = name;
  file.durable_ = options.durable;
  return file;
}

AtomicFile::AtomicFile(AtomicFile&& other) noexcept { *this = std::move(other); }

AtomicFile& AtomicFile::operator=(AtomicFile&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(temporary_, other.temporary_);
  std::swap(descriptor_, other.descriptor_);
  std::swap(durable_, other.durable_);
  return *this;
}

AtomicFile::~AtomicFile() {
  if (descriptor_ < 0) return;
  ::unlink(temporary_.c_str());  // while it has the lock
  ::close(descriptor_);
}

Result<void> AtomicFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ::ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return posix::file_error("write", temporary_);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  if (!durable_) return {};
  // Start writeback now: one large flush in commit() would delay other writers' flushes on this disk.
  static_cast<void>(::sync_file_range(descriptor_, 0, 0, SYNC_FILE_RANGE_WRITE));
  // Reclaiming gigabytes of page cache can stall a machine, so drop all but the pages that are still being written.
  const ::off_t settled = ::lseek(descriptor_, 0, SEEK_CUR) - (8 << 20);
  if (settled > 0) static_cast<void>(::posix_fadvise(descriptor_, 0, settled, POSIX_FADV_DONTNEED));
  return {};
}

Result<void> AtomicFile::truncate() {
  if (::ftruncate(descriptor_, 0) != 0 || ::lseek(descriptor_, 0, SEEK_SET) != 0) return posix::file_error("truncate", temporary_);
  return {};
}

/// Crash argument: the bytes are flushed before the rename, so a reader that finds the new name finds all of them.
Result<void> AtomicFile::commit() {
  if (durable_ && ::fsync(descriptor_) != 0) return posix::file_error("flush", temporary_);
  if (::rename(temporary_.c_str(), path_.c_str()) != 0) return posix::file_error("replace", path_);
  ::close(std::exchange(descriptor_, -1));
  if (!durable_) return {};
  const std::filesystem::path parent = path_.has_parent_path() ? path_.parent_path() : ".";
  const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int failure = directory < 0 || ::fsync(directory) != 0 ? errno : 0;
  if (directory >= 0) ::close(directory);
  return failure == 0 ? Result<void>() : posix::file_error("flush", parent, failure);
}

Result<void> write_atomically(const std::filesystem::path& path, std::string_view bytes, const FileOptions& options) {
  auto file = AtomicFile::create(path, options);
  if (!file) return fail(file.error());
  if (auto written = file->append(bytes); !written) return written;
  return file->commit();
}

}  // namespace conclave::program
