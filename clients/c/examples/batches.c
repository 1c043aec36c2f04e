/* Many items with few writes, in a test with a member of its own: conclaved in PATH, or at CONCLAVED.   batches */
#include <conclave/conclave.h>
#include <stdio.h>

static int fail(const conclave_error* error) { return fprintf(stderr, "%s\n", error->message), 1; }

int main(void) {
  conclave_test_cluster* cluster = NULL;
  conclave_error error;
  if (conclave_test_cluster_start(1, NULL, &cluster, &error)) return fail(&error);
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.endpoints = conclave_test_cluster_endpoints(cluster);
  conclave_client* client = NULL;
  if (conclave_client_open(&options, &client, &error)) return fail(&error);

  const conclave_new_item pages[] = {{conclave_text("one"), NULL}, {conclave_text("two"), NULL}, {conclave_text("three"), NULL}};
  conclave_queue* queue = NULL;
  conclave_item* items[2];
  size_t taken = 0;
  uint64_t lost = 0, purged = 0;
  if (conclave_queue_new(client, "pages", NULL, &queue, &error) || conclave_queue_push_batch(queue, pages, 3, 5000, NULL, &error) ||
      conclave_queue_take_batch(queue, 2, 0, 5000, NULL, items, &taken, &error) ||
      conclave_queue_acknowledge_batch(queue, items, taken, 5000, &lost, &error) ||
      conclave_queue_purge(queue, false, 5000, &purged, &error))
    return fail(&error);
  printf("%d done, %d purged\n", (int)(taken - lost), (int)purged);
  for (size_t i = 0; i < taken; ++i) conclave_item_free(items[i]);
  conclave_queue_free(queue);
  conclave_client_free(client);
  conclave_test_cluster_free(cluster);
  return 0;
}
