/* Many writes at once from an event loop, with no code on the client's thread.   event_loop ENDPOINTS */
#define _POSIX_C_SOURCE 200809L
#include <conclave/conclave.h>
#include <poll.h>
#include <stdio.h>

int main(int count, char** words) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  if (count > 1) options.endpoints = words[1];
  conclave_client* client = NULL;
  conclave_completions* queue = NULL;
  conclave_error error;
  if (conclave_client_open(&options, &client, &error) || conclave_completions_new(&queue, &error))
    return fprintf(stderr, "%s\n", error.message), 1;

  const char* const keys[] = {"colours/red", "colours/green", "colours/blue"};
  const conclave_tag first = conclave_completions_first_tag(queue);
  int pending = 0, written = 0;
  for (conclave_tag i = 0; i < 3; ++i)
    pending += conclave_put_async(client, conclave_text(keys[i]), conclave_text("yes"), NULL, 5000,
                                  conclave_complete_reply_revision, conclave_tag_user(first + i)) == CONCLAVE_OK;

  struct pollfd ready = {conclave_completions_fd(queue), POLLIN, 0}; /* beside the program's other descriptors */
  while (pending > 0 && poll(&ready, 1, -1) > 0) {
    conclave_completion done[16];
    const int taken = conclave_completions_take(queue, done, 16, 0);
    for (int i = 0; i < taken; ++i, --pending) {
      if (done[i].code == CONCLAVE_OK)
        ++written;
      else
        fprintf(stderr, "%s: %s\n", keys[done[i].tag - first], done[i].message);
      conclave_tag_abandon(done[i].tag);
    }
  }
  printf("%d keys written\n", written);
  conclave_completions_free(queue);
  conclave_client_free(client);
  return written == 3 ? 0 : 1;
}
