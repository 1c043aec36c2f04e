#include "conclave/program/atomic_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>
#include <utility>

namespace conclave::program {
namespace {

Unexpected file_error(const char* action, const std::filesystem::path& path, int number = errno) {
  return fail(Errc::io_error,
              std::string("cannot ") + action + " " + path.string() + ": " + std::generic_category().message(number));
}

}  // namespace

Result<AtomicFile> AtomicFile::create(const std::filesystem::path& path, const FileOptions& options) {
  std::string name = path.string() + std::string(options.suffix.empty() ? ".XXXXXX" : options.suffix);
  AtomicFile file;
  file.descriptor_ = options.suffix.empty() ? ::mkostemp(name.data(), O_CLOEXEC)
                                            : ::open(name.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, options.mode);
  if (const int number = errno; file.descriptor_ < 0) return file_error("create", name, number);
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
  ::close(descriptor_);
  ::unlink(temporary_.c_str());
}

Result<void> AtomicFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ::ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return file_error("write", temporary_);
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
  if (::ftruncate(descriptor_, 0) != 0 || ::lseek(descriptor_, 0, SEEK_SET) != 0) return file_error("truncate", temporary_);
  return {};
}

/// Crash argument: the bytes are flushed before the rename, so a reader that finds the new name finds all of them.
Result<void> AtomicFile::commit() {
  if (durable_ && ::fsync(descriptor_) != 0) return file_error("flush", temporary_);
  if (::rename(temporary_.c_str(), path_.c_str()) != 0) return file_error("replace", path_);
  ::close(std::exchange(descriptor_, -1));
  if (!durable_) return {};
  const std::filesystem::path parent = path_.has_parent_path() ? path_.parent_path() : ".";
  const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int failure = directory < 0 || ::fsync(directory) != 0 ? errno : 0;
  if (directory >= 0) ::close(directory);
  return failure == 0 ? Result<void>() : file_error("flush", parent, failure);
}

Result<void> write_atomically(const std::filesystem::path& path, std::string_view bytes, const FileOptions& options) {
  auto file = AtomicFile::create(path, options);
  if (!file) return fail(file.error());
  if (auto written = file->append(bytes); !written) return written;
  return file->commit();
}

}  // namespace conclave::program
