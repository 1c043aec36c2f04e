#include "mapped_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace conclave::restore {

Result<std::unique_ptr<MappedFile>> MappedFile::open(const std::filesystem::path& path) {
  const auto failed = [&] {
    return fail(Errc::io_error, "cannot read " + path.string() + ": " + std::generic_category().message(errno));
  };
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return failed();
  std::unique_ptr<MappedFile> file(new MappedFile(path, descriptor));
  // A file system without locks has no running etcd either, so other errors do not matter.
  if (::flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return fail(Errc::io_error, path.string() + " is in use; stop etcd, or import a file of `etcdctl snapshot save`");
  struct ::stat status{};
  if (::fstat(descriptor, &status) != 0) return failed();
  if (!S_ISREG(status.st_mode)) return fail(Errc::io_error, path.string() + " is not a regular file");
  file->modified_ = status.st_mtim;
  const auto size = static_cast<std::size_t>(status.st_size);
  if (size == 0) return file;
  void* const start = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, descriptor, 0);
  if (start == MAP_FAILED) return failed();
  file->bytes_ = {static_cast<const char*>(start), size};
  file->guard_.emplace(file->bytes_);
  return file;
}

Result<void> MappedFile::check_unchanged() const {
  struct ::stat status{};
  if (::fstat(descriptor_, &status) != 0 || std::cmp_not_equal(status.st_size, bytes_.size()) ||
      status.st_mtim.tv_sec != modified_.tv_sec || status.st_mtim.tv_nsec != modified_.tv_nsec)
    return fail(Errc::io_error, path_.string() + " changed during the restore; restore from a copy of it");
  if (guard_ && guard_->has_faulted())
    return fail(Errc::io_error, "cannot read all of " + path_.string() + "; check its disk, and that nothing writes to it");
  return {};
}

MappedFile::~MappedFile() {
  guard_.reset();
  if (!bytes_.empty()) ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
  ::close(descriptor_);
}

}  // namespace conclave::restore
