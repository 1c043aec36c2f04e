/* Preloaded into a program: its time of day is ahead by as many seconds as the target of the symbolic link PID says, in the
 * directory that CONCLAVE_TEST_CLOCKS names. The monotonic clocks are unchanged. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static char link_path[4096];

__attribute__((constructor)) static void find_link(void) {
  const char* directory = getenv("CONCLAVE_TEST_CLOCKS");
  if (directory != NULL) snprintf(link_path, sizeof link_path, "%s/%d", directory, getpid());
}

/* A sanitizer's runtime may call this while it starts, or from its allocator. */
__attribute__((visibility("default"), no_sanitize("address", "thread"))) int clock_gettime(clockid_t id, struct timespec* now) {
  if (syscall(SYS_clock_gettime, id, now) != 0) return -1;
  if (id != CLOCK_REALTIME || link_path[0] == '\0') return 0;
  const int saved = errno;
  char seconds[32] = "";
  if (readlink(link_path, seconds, sizeof seconds - 1) > 0) now->tv_sec += strtol(seconds, NULL, 10);
  errno = saved;
  return 0;
}
