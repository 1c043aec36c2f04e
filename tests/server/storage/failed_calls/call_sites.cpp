#include "call_sites.hpp"

#include <dlfcn.h>
#include <execinfo.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace conclave::storage::test {
namespace {

std::mutex outage_mutex;
CallSites* outage_sites = nullptr;
Outage outage_kind{};
std::uint64_t failing_site = 0;
const char* bad_path = nullptr;
thread_local bool has_just_failed = false;

/// Forked processes have their code at the same addresses.
std::uint64_t current_site() {
  std::array<void*, 64> frames{};
  const auto depth = static_cast<std::size_t>(::backtrace(frames.data(), frames.size()));
  return std::hash<std::string_view>()({reinterpret_cast<const char*>(frames.data()), depth * sizeof(void*)});
}

bool is_on_bad_sector(std::string_view function, long descriptor) {
  if (bad_path == nullptr || (function != "pread" && function != "pwrite")) return false;
  const std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(static_cast<int>(descriptor)));
  return path.find(bad_path) != std::string::npos;
}

/// Zero if the call is to be carried out.
int error_for(const char* function, int error, long first_argument) {
  static thread_local bool is_inside = false;  // looking up a path makes calls too
  if (std::exchange(is_inside, true)) return 0;
  const std::scoped_lock lock(outage_mutex);
  const bool is_bad = is_on_bad_sector(function, first_argument);
  is_inside = false;
  if (is_bad) return EIO;
  if (outage_sites == nullptr) return 0;
  CallSites& sites = *outage_sites;
  if (failing_site != 0 && function != sites.last_function) return 0;
  const std::uint64_t site = current_site();
  if (failing_site != 0) return site == failing_site || outage_kind == Outage::one_function ? error : 0;
  if (std::ranges::count(std::span(sites.tried).first(sites.count), site) != 0) return 0;
  sites.tried.at(sites.count++) = failing_site = site;
  sites.last_function = function;
  return error;
}

/// Each replaced function takes at most six integers or pointers. These travel in registers, so one signature serves for all.
using SystemCall = long (*)(long, long, long, long, long, long);

SystemCall original(const char* function) { return reinterpret_cast<SystemCall>(::dlsym(RTLD_NEXT, function)); }

}  // namespace

void begin_outage(CallSites& sites, Outage outage) {
  const std::scoped_lock lock(outage_mutex);
  outage_sites = &sites;
  outage_kind = outage;
}

void end_outage() {
  const std::scoped_lock lock(outage_mutex);
  outage_sites = nullptr;
}

void make_sectors_bad(const char* text) {
  const std::scoped_lock lock(outage_mutex);
  bad_path = text;
}

#define CONCLAVE_MAY_FAIL(function, error, result)                                \
  long failing_##function(long, long, long, long, long, long) __asm__(#function); \
  long failing_##function(long a, long b, long c, long d, long e, long f) {       \
    static const SystemCall call = original(#function);                           \
    const int code = error_for(#function, error, a);                              \
    has_just_failed = code != 0;                                                  \
    if (code == 0) return call(a, b, c, d, e, f);                                 \
    errno = code;                                                                 \
    return result;                                                                \
  }

CONCLAVE_MAY_FAIL(open, EMFILE, -1)
CONCLAVE_MAY_FAIL(openat, EMFILE, -1)
CONCLAVE_MAY_FAIL(opendir, EMFILE, 0)
CONCLAVE_MAY_FAIL(readdir, ENOMEM, 0)
CONCLAVE_MAY_FAIL(stat, ENOMEM, -1)
CONCLAVE_MAY_FAIL(lstat, ENOMEM, -1)
CONCLAVE_MAY_FAIL(fstat, ENOMEM, -1)
CONCLAVE_MAY_FAIL(__xstat, ENOMEM, -1)
CONCLAVE_MAY_FAIL(__fxstat, ENOMEM, -1)
CONCLAVE_MAY_FAIL(statvfs, ENOMEM, -1)
CONCLAVE_MAY_FAIL(lseek, ENOMEM, -1)
CONCLAVE_MAY_FAIL(flock, ENOLCK, -1)
CONCLAVE_MAY_FAIL(pread, ENOMEM, -1)
CONCLAVE_MAY_FAIL(preadv2, ENOMEM, -1)
CONCLAVE_MAY_FAIL(pwrite, ENOSPC, -1)
CONCLAVE_MAY_FAIL(pwritev, EIO, -1)
CONCLAVE_MAY_FAIL(fdatasync, EIO, -1)
CONCLAVE_MAY_FAIL(sync_file_range, EIO, -1)
CONCLAVE_MAY_FAIL(truncate, EIO, -1)
CONCLAVE_MAY_FAIL(ftruncate, EIO, -1)
CONCLAVE_MAY_FAIL(posix_fallocate, ENOSPC, code)
CONCLAVE_MAY_FAIL(mkdir, ENOSPC, -1)
CONCLAVE_MAY_FAIL(symlink, ENOSPC, -1)
CONCLAVE_MAY_FAIL(rename, EDQUOT, -1)
CONCLAVE_MAY_FAIL(remove, EROFS, -1)
CONCLAVE_MAY_FAIL(unlink, EROFS, -1)
CONCLAVE_MAY_FAIL(unlinkat, EROFS, -1)

/// WiredTiger repeats most failed calls ten times, and sleeps in select() for 50 ms after each.
long select_without_pause(long, long, long, long, long) __asm__("select");
long select_without_pause(long a, long b, long c, long d, long e) {
  static const SystemCall call = original("select");
  return std::exchange(has_just_failed, false) ? 0 : call(a, b, c, d, e, 0);
}

}  // namespace conclave::storage::test
