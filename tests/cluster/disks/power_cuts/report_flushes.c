// Preloaded into conclaved by power_cuts.py. In the place of a flush, it names the descriptor to the script, and waits until
// the script has recorded it. Nothing is really flushed, so this is for tests only.
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int report(int descriptor) {
  const char* path = getenv("POWER_CUT_SOCKET");
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  if (path == NULL || strlen(path) >= sizeof address.sun_path) abort();
  strcpy(address.sun_path, path);

  const int message[2] = {getpid(), descriptor};
  const int link = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  char answer;
  if (link < 0 || TEMP_FAILURE_RETRY(connect(link, (struct sockaddr*)&address, sizeof address)) != 0 ||
      TEMP_FAILURE_RETRY(send(link, message, sizeof message, MSG_NOSIGNAL)) < 0 ||
      TEMP_FAILURE_RETRY(recv(link, &answer, 1, 0)) != 1)
    _exit(99);  // the script has gone
  close(link);
  return 0;
}

int fsync(int descriptor) { return report(descriptor); }
int fdatasync(int descriptor) { return report(descriptor); }
