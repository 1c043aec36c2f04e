/* A forked child has none of the client's threads: what its parent made answers at once, and exit() ends. Needs no cluster. */
#define _POSIX_C_SOURCE 200809L
#include <sys/wait.h>
#include <unistd.h>

#include "check.h"

/* In a child the leak checker cannot see what the parent's threads point to. */
static bool is_child;
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void) { return is_child; }

static void never(void* user, const conclave_error* error, const conclave_reply* reply) {
  (void)user, (void)error, (void)reply;
  abort();
}

static void in_child(conclave_client* client, conclave_watch* watch, conclave_mutex* mutex) {
  const conclave_bytes a = conclave_text("a");
  conclave_error error;
  conclave_watch* another_watch = NULL;
  conclave_lease* lease = NULL;
  conclave_hold* hold = NULL;
  conclave_notice* notice = NULL;
  is_child = true;
  alarm(20); /* ends this process if it hangs */
  CHECK(conclave_put(client, a, a, NULL, 60000, NULL, &error) == CONCLAVE_SHUTTING_DOWN);
  CHECK(error.certainty == CONCLAVE_DEFINITE && strstr(error.message, "forked") != NULL);
  CHECK(conclave_put_async(client, a, a, NULL, 60000, never, NULL) == CONCLAVE_SHUTTING_DOWN);
  CHECK(conclave_lease_open(client, 5000, NULL, 60000, &lease, &error) == CONCLAVE_SHUTTING_DOWN);
  CHECK(conclave_watch_open(client, conclave_one(a), NULL, &another_watch, &error) == CONCLAVE_SHUTTING_DOWN);
  CHECK(conclave_watch_next(watch, 60000, &notice, &error) == CONCLAVE_SHUTTING_DOWN);
  CHECK(conclave_mutex_lock(mutex, CONCLAVE_FOREVER, NULL, &hold, &error) == CONCLAVE_SHUTTING_DOWN);
  conclave_watch_free(watch);
  conclave_mutex_free(mutex);
  CHECK(conclave_client_free(client) == CONCLAVE_OK);
#ifndef __SANITIZE_THREAD__  // which ends a process that starts a thread after it forked with several
  client = open_client("127.0.0.1:1");
  CHECK(conclave_put(client, a, a, NULL, 1, NULL, &error) == CONCLAVE_NOT_SENT);
  CHECK(conclave_client_free(client) == CONCLAVE_OK);
#endif
  exit(0);
}

int main(void) {
  conclave_client* client = open_client("127.0.0.1:1");
  conclave_error error;
  conclave_watch* watch = NULL;
  conclave_mutex* mutex = NULL;
  WORKS(conclave_watch_open(client, conclave_one(conclave_text("a")), NULL, &watch, &error));
  WORKS(conclave_mutex_new(client, "m", NULL, &mutex, &error));
  const pid_t child = fork();
  if (child == 0) in_child(client, watch, mutex);
  int status = -1;
  CHECK(waitpid(child, &status, 0) == child);
  CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
  conclave_watch_free(watch);
  conclave_mutex_free(mutex);
  CHECK(conclave_client_free(client) == CONCLAVE_OK);
  return 0;
}
