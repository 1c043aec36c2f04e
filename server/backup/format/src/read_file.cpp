#include "conclave/backup/read_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "conclave/posix/read_file.hpp"

namespace conclave::backup {
namespace {

constexpr std::size_t piece_bytes = std::size_t{1} << 20;

/// Closes the descriptor on destruction.
struct OpenFile {
  explicit OpenFile(const std::filesystem::path& path, int flags) : fd(::open(path.c_str(), flags | O_CLOEXEC)) {}
  ~OpenFile() {
    if (fd >= 0) ::close(fd);
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;
  int fd;
};

/// Fills `to`, or reads to the end of the file.
Result<std::size_t> read_some(const OpenFile& file, const std::filesystem::path& path, std::uint64_t offset, std::string& to) {
  std::size_t got = 0;
  while (got < to.size()) {
    const ::ssize_t count = ::pread(file.fd, to.data() + got, to.size() - got, static_cast<::off_t>(offset + got));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return posix::file_error("read", path, errno);
    if (count == 0) break;
    got += static_cast<std::size_t>(count);
  }
  return got;
}

/// Opening a named pipe that has no writer would wait for ever without O_NONBLOCK, which regular files ignore.
constexpr int read_regular = O_RDONLY | O_NONBLOCK;

Result<std::uint64_t> size_of_regular(const OpenFile& file, const std::filesystem::path& path) {
  struct ::stat status{};
  if (::fstat(file.fd, &status) != 0) return posix::file_error("stat", path, errno);
  if (S_ISDIR(status.st_mode)) return fail(Errc::invalid_argument, path.string() + " is a directory, not a file");
  if (!S_ISREG(status.st_mode))
    return fail(Errc::invalid_argument,
                path.string() + " is a pipe or device, but a backup is read more than once; save it to a file first");
  return static_cast<std::uint64_t>(status.st_size);
}

}  // namespace

Result<void> read_pieces(const std::filesystem::path& path, const std::function<Result<void>(ByteView)>& on_piece) {
  const OpenFile file(path, read_regular);
  if (file.fd < 0) return posix::file_error("open", path, errno);
  if (const auto size = size_of_regular(file, path); !size) return fail(size.error());
  std::string piece(piece_bytes, '\0');
  for (std::uint64_t offset = 0;;) {
    const auto count = read_some(file, path, offset, piece);
    if (!count) return fail(count.error());
    if (*count == 0) return {};
    if (auto taken = on_piece(ByteView(piece).substr(0, *count)); !taken) return taken;
    offset += *count;
  }
}

Result<std::string> read_start(const std::filesystem::path& path, std::size_t count) {
  auto file = posix::read_file(path, count);
  if (file.error != 0) return posix::file_error(file.opened ? "read" : "open", path, file.error);
  return std::move(file.bytes);
}

Result<FileTail> read_tail(const std::filesystem::path& path, std::size_t count) {
  const OpenFile file(path, read_regular);
  if (file.fd < 0) return posix::file_error("open", path, errno);
  const auto size = size_of_regular(file, path);
  if (!size) return fail(size.error());
  FileTail tail{{}, *size};
  tail.bytes.resize(std::min<std::uint64_t>(count, tail.size));
  const auto got = read_some(file, path, tail.size - tail.bytes.size(), tail.bytes);
  if (!got) return fail(got.error());
  tail.bytes.resize(*got);
  return tail;
}

}  // namespace conclave::backup
