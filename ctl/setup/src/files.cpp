#include "files.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"
#include "conclave/program/input.hpp"

namespace conclave::setup {

bool is_present(const Path& path) {
  struct ::stat status{};
  return ::lstat(path.c_str(), &status) == 0 || errno != ENOENT;
}

bool has_entries(const Path& directory) {
  std::error_code failed;
  const std::filesystem::directory_iterator entries(directory, failed);
  if (failed) return is_present(directory);
  return std::any_of(begin(entries), end(entries), [](const auto& entry) { return entry.path().filename() != "lost+found"; });
}

Result<std::string> read_file(const Path& path) {
  constexpr std::size_t file_bytes_max = std::size_t{64} << 20U;
  return program::read_input(path.string(), file_bytes_max);
}

Result<std::string> read_if_present(const Path& path) { return is_present(path) ? read_file(path) : std::string(); }

Result<void> make_directories(const Path& path, unsigned mode) {
  Path made;
  for (const Path& part : path) {
    made /= part;
    if (!is_present(made) && (::mkdir(made.c_str(), mode) != 0 || ::chmod(made.c_str(), mode) != 0))
      return posix::file_error("create", made);
  }
  return {};
}

Result<void> write_file(const Path& path, const std::string& content, Permissions permissions) {
  if (const auto old = read_file(path); old && *old == content) return {};
  if (auto made = make_directories(path.parent_path(), 0700); !made) return made;
  auto file = program::AtomicFile::create(path, {.suffix = ".part", .mode = 0600});
  if (!file) return fail(file.error());
  if (::fchown(file->descriptor(), ~0U, permissions.group) != 0 || ::fchmod(file->descriptor(), permissions.mode) != 0)
    return posix::file_error("set the permissions of", path);
  if (auto written = file->append(content); !written) return written;
  return file->commit();
}

Path numbered(const Path& path) {
  for (int number = 1;; ++number) {
    Path candidate = path.string() + "." + std::to_string(number);
    if (std::error_code ignored; !std::filesystem::exists(candidate, ignored)) return candidate;
  }
}

}  // namespace conclave::setup
