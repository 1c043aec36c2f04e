/* Preloaded into a member: while there is a file PID in the directory that CONCLAVE_TEST_HANG names, flushes of this process's log hang.
 * The name of each thread that hung is added to the file. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static int is_of_the_log(int fd) {
  char link[64];
  char path[4096];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t size = readlink(link, path, sizeof path - 1);
  if (size <= 0) return 0;
  path[size] = '\0';
  return strstr(path, ".segment") != NULL;
}

static void note_thread(const char* path) {
  char name[32] = "";
  prctl(PR_GET_NAME, name);
  const int file = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
  if (file < 0) return;
  dprintf(file, "%s\n", name);
  close(file);
}

int fdatasync(int fd) {
  static int (*system_call)(int);
  if (system_call == NULL) *(void**)&system_call = dlsym(RTLD_NEXT, "fdatasync");
  const struct timespec look_every = {0, 10000000};
  const char* directory = getenv("CONCLAVE_TEST_HANG");
  char path[4096];
  snprintf(path, sizeof path, "%s/%d", directory == NULL ? "" : directory, (int)getpid());
  struct stat file;
  for (int noted = 0; stat(path, &file) == 0 && is_of_the_log(fd); noted = 1) {
    /* A file that is empty again was removed and created anew between two looks. */
    if (!noted || file.st_size == 0) note_thread(path);
    nanosleep(&look_every, NULL);
  }
  return system_call(fd);
}
