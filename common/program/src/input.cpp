#include "conclave/program/input.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace conclave::program {
namespace {

Result<std::string> read_descriptor(int descriptor, const std::string& name, std::size_t bytes_max) {
  std::string bytes;
  std::array<char, 65536> buffer{};
  while (bytes.size() <= bytes_max) {
    const ::ssize_t count = descriptor < 0 ? -1 : ::read(descriptor, buffer.data(), buffer.size());
    if (count == 0) return bytes;
    if (count > 0) bytes.append(buffer.data(), static_cast<std::size_t>(count));
    if (count < 0 && (descriptor < 0 || errno != EINTR))
      return fail(Errc::io_error, "cannot read " + name + ": " + std::strerror(errno));
  }
  return fail(Errc::too_large, name + " has too many bytes; the limit is " + std::to_string(bytes_max));
}

}  // namespace

Result<std::string> read_input(const std::string& path, std::size_t bytes_max) {
  if (path == "-") return read_descriptor(STDIN_FILENO, "standard input", bytes_max);
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  Result<std::string> bytes = read_descriptor(descriptor, path, bytes_max);
  if (descriptor >= 0) ::close(descriptor);
  return bytes;
}

}  // namespace conclave::program
