#include "conclave/posix/read_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace conclave::posix {

std::string FileContents::reason() const { return std::generic_category().message(error); }

FileContents read_file(const std::string& path, std::size_t count, int open_flags) {
  int descriptor = -1;
  while ((descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | open_flags)) < 0)
    if (errno != EINTR) return {{}, errno, false};
  FileContents contents = read_descriptor(descriptor, count);
  ::close(descriptor);
  return contents;
}

FileContents read_descriptor(int descriptor, std::size_t count) {
  FileContents contents{{}, 0, true};
  std::array<char, 16384> buffer{};
  while (contents.error == 0 && contents.bytes.size() < count) {
    const ::ssize_t got = ::read(descriptor, buffer.data(), std::min(buffer.size(), count - contents.bytes.size()));
    if (got == 0) break;
    if (got > 0) contents.bytes.append(buffer.data(), static_cast<std::size_t>(got));
    if (got < 0 && errno != EINTR) contents.error = errno;
  }
  return contents;
}

Unexpected file_error(const char* action, const std::filesystem::path& path, int code) {
  return fail(Errc::io_error, std::string("cannot ") + action + " " + path.string() + ": " + std::generic_category().message(code));
}

}  // namespace conclave::posix
