#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

/// Fails the file system calls of this program and its libraries, WiredTiger among them, at one call site in each process. A site
/// is a whole call stack, so a helper that many functions use fails for each of them.
namespace conclave::storage::test {

enum class Outage : std::uint8_t {
  one_site,      ///< only the chosen site fails, each time that it is reached
  one_function,  ///< from then on, the same system call fails everywhere, as when descriptors have run out
};

/// Lives in memory that forked processes share.
struct CallSites {
  std::array<std::uint64_t, 8192> tried{};
  std::size_t count = 0;
  const char* last_function = "";
};

/// Chooses the next site that is reached and is not in `sites`, and adds it. No error says that stored bytes are unreadable or
/// gone.
void begin_outage(CallSites& sites, Outage outage);
void end_outage();
/// From now on, reads and writes of files whose path contains `text` fail with EIO.
void make_sectors_bad(const char* text);

}  // namespace conclave::storage::test
