#include "sandbox.hpp"

#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "conclave/command_line/parse.hpp"

namespace conclave::discovery {

Result<void> withhold_read_capability_from_commands() {
  // A program that an ordinary user starts gets only the ambient capabilities. Lowering one leaves the caller's own as they are.
  if (::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, CAP_DAC_READ_SEARCH, 0, 0) != 1) return {};
  if (::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_LOWER, CAP_DAC_READ_SEARCH, 0, 0) == 0) return {};
  return fail(Errc::io_error, std::string("cannot withhold CAP_DAC_READ_SEARCH from check commands: ") + std::strerror(errno));
}

std::string host_path(const std::string& path) {
  const std::string mounted = command_line::process_environment("CONCLAVE_DISCOVERY_HOST_ROOT").value_or("") + path;
  // Not access(), which ignores the capabilities of an ordinary user.
  struct stat file{};
  return ::stat(mounted.c_str(), &file) == 0 ? mounted : path;
}

}  // namespace conclave::discovery
