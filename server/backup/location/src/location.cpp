#include "conclave/location/location.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "conclave/backup/read_file.hpp"
#include "conclave/location/share_call.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"

namespace conclave::location {
namespace {

struct CloseDirectory {
  void operator()(DIR* directory) const { ::closedir(directory); }
};

std::vector<std::string> names_of(std::vector<FileInfo> files) {
  std::vector<std::string> names;
  names.reserve(files.size());
  for (FileInfo& file : files) names.push_back(std::move(file.name));
  return names;
}

/// The calls of an Location, which block for as long as the file system does.
class Directory {
 public:
  explicit Directory(std::string path) : path_(std::move(path)) {}

  /// `type` is S_IFREG or S_IFDIR.
  Result<std::vector<FileInfo>> list(::mode_t type, std::string_view prefix, std::string_view after,
                                     ShareProgress& progress) const {
    std::vector<FileInfo> files;
    const std::unique_ptr<DIR, CloseDirectory> directory(::opendir(path_.c_str()));
    if (!directory && errno == ENOENT) return files;
    if (!directory) return posix::file_error("list", path_, errno);
    for (;;) {
      progress = true;
      errno = 0;
      const ::dirent* const entry = ::readdir(directory.get());
      if (entry == nullptr && errno != 0) return posix::file_error("list", path_, errno);
      if (entry == nullptr) break;
      // Filter by name first: on a network share each stat is a round trip.
      const std::string_view name = entry->d_name;
      if (!name.starts_with(prefix) || name <= after || name.ends_with(".part")) continue;
      struct ::stat status{};
      if (::fstatat(::dirfd(directory.get()), entry->d_name, &status, 0) != 0) {
        const int code = errno;
        if (code == ENOENT) continue;  // retention removed it meanwhile
        return posix::file_error("read", path_of(name), code);
      }
      if ((status.st_mode & S_IFMT) != type) continue;
      const std::string changed = std::to_string(status.st_ctim.tv_sec) + "." + std::to_string(status.st_ctim.tv_nsec);
      files.push_back({std::string(name), static_cast<std::uint64_t>(status.st_size), changed});
    }
    std::ranges::sort(files, {}, &FileInfo::name);
    return files;
  }
  Result<void> put(const std::string& name, ByteView bytes) const {
    if (auto created = create_durably(path_); !created) return created;
    // An old and a new leader may write one name, and on NFS a lock can outlive its machine.
    return program::write_atomically(path_of(name), bytes, {.suffix = ".XXXXXX.part", .mode = 0600});
  }
  Result<std::string> get(const std::string& name, ShareProgress& progress) const {
    const std::filesystem::path path = path_of(name);
    std::string bytes;
    const auto read = backup::read_pieces(path, [&](ByteView piece) -> Result<void> {
      progress = true;
      bytes += piece;
      return {};
    });
    if (read) return bytes;
    struct ::stat status{};
    if (::stat(path.c_str(), &status) != 0 && errno == ENOENT) return fail(Errc::key_not_found, path.string() + " does not exist");
    return fail(read.error());
  }
  Result<void> remove(const std::string& name) const {
    std::error_code code;
    std::filesystem::remove(path_of(name), code);
    if (code) return posix::file_error("remove", path_of(name), code.value());
    return {};
  }

 private:
  /// Also creates the parents. A power cut can take a new directory with all its files until its parent is flushed.
  static Result<void> create_durably(const std::filesystem::path& path) {
    std::error_code code;
    if (std::filesystem::exists(path, code)) return {};  // a file in the way fails the next step
    const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
    if (auto created = parent == path ? Result<void>() : create_durably(parent); !created) return created;
    std::filesystem::create_directory(path, code);
    if (code) return posix::file_error("create the directory", path, code.value());
    const int descriptor = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) return {};  // a drop box may be unreadable
    const int failure = ::fsync(descriptor) == 0 ? 0 : errno;
    ::close(descriptor);
    if (failure != 0) return posix::file_error("flush", parent, failure);
    return {};
  }

  [[nodiscard]] std::filesystem::path path_of(std::string_view name) const { return std::filesystem::path(path_) / name; }

  std::string path_;
};

class DirectoryLocation final : public Location {
 public:
  DirectoryLocation(const std::string& path, const std::atomic<bool>* over)
      : listing_{.path = path, .over = over}, transfer_{path, transfer_stall_max, over} {}

  Result<std::vector<FileInfo>> list_files(std::string_view prefix, std::string_view after) override {
    return call_share(listing_, [directory = Directory(location()), prefix = std::string(prefix), after = std::string(after)](
                                    ShareProgress& progress) { return directory.list(S_IFREG, prefix, after, progress); });
  }
  Result<std::vector<std::string>> list_folders(std::string_view prefix) override {
    return call_share(listing_, [directory = Directory(location()), prefix = std::string(prefix)](ShareProgress& progress) {
      return directory.list(S_IFDIR, prefix, {}, progress).transform(names_of);
    });
  }
  Result<void> put(const std::string& name, ByteView bytes) override {
    return call_share(transfer_, [directory = Directory(location()), name, bytes = std::string(bytes)](ShareProgress&) {
      return directory.put(name, bytes);
    });
  }
  Result<std::string> get(const std::string& name) override {
    return call_share(transfer_,
                      [directory = Directory(location()), name](ShareProgress& progress) { return directory.get(name, progress); });
  }
  Result<void> remove(const std::string& name) override {
    return call_share(transfer_, [directory = Directory(location()), name](ShareProgress&) { return directory.remove(name); });
  }
  const std::string& location() const override { return listing_.path; }

 private:
  /// Every use of a backup begins with a listing, which gives up sooner. A restore that is under way outlasts a short stall.
  static constexpr Duration transfer_stall_max = seconds(30);

  ShareCall listing_;
  ShareCall transfer_;
};

}  // namespace

std::unique_ptr<Location> in_directory(const std::string& path) { return std::make_unique<DirectoryLocation>(path, nullptr); }

Result<std::vector<std::string>> Location::list() { return list_files().transform(names_of); }

Result<std::unique_ptr<Location>> open_location(const std::string& location, const std::string& endpoint,
                                                const std::atomic<bool>* over) {
  if (location.starts_with("s3://")) return in_bucket(location, endpoint, over);
  if (location.empty() || location.find("://") != std::string::npos)
    return fail(Errc::invalid_argument, "invalid backup location '" + location + "': expected a directory or s3://BUCKET/PREFIX");
  return std::unique_ptr<Location>(std::make_unique<DirectoryLocation>(location, over));
}

}  // namespace conclave::location
