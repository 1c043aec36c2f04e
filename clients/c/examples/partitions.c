/* Parts that the members of a group share; here one member gets them all.   partitions ENDPOINT[,ENDPOINT...] */
#include <conclave/conclave.h>
#include <stdio.h>

static int fail(const conclave_error* error) { return fprintf(stderr, "%s\n", error->message), 1; }

int main(int count, char** words) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  if (count > 1) options.endpoints = words[1];
  conclave_client* client = NULL;
  conclave_error error;
  if (conclave_client_open(&options, &client, &error)) return fail(&error);

  const char* const names[] = {"a-m", "n-z"};
  conclave_partitions* shards = NULL;
  conclave_part* parts[2];
  if (conclave_partitions_new(client, "crawler", names, 2, NULL, &shards, &error)) return fail(&error);
  for (int i = 0; i < 2; ++i) {
    if (conclave_partitions_next(shards, CONCLAVE_FOREVER, NULL, &parts[i], &error)) return fail(&error);
    /* A real program works with conclave_part_guard until conclave_part_stop is raised, and then frees the part. */
    printf("crawling %s\n", conclave_part_name(parts[i]));
  }
  conclave_partitions_free(shards);
  for (int i = 0; i < 2; ++i) conclave_part_free(parts[i]);
  conclave_client_free(client);
  return 0;
}
