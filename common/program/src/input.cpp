#include "conclave/program/input.hpp"

#include <unistd.h>

#include "conclave/posix/read_file.hpp"

namespace conclave::program {

Result<std::string> read_input(const std::string& path, std::size_t bytes_max) {
  const std::string name = path == "-" ? "standard input" : path;
  const std::size_t count = bytes_max == std::string::npos ? bytes_max : bytes_max + 1;
  auto input = path == "-" ? posix::read_descriptor(STDIN_FILENO, count) : posix::read_file(path, count);
  if (input.error != 0) return fail(Errc::io_error, "cannot read " + name + ": " + input.reason());
  if (input.bytes.size() > bytes_max)
    return fail(Errc::too_large, name + " has too many bytes; the limit is " + std::to_string(bytes_max));
  return std::move(input.bytes);
}

}  // namespace conclave::program
