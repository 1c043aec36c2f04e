/* The leader loop, partitions, updates, several locks, batches, scans, counters and bound stops, on a cluster of its own. */
#include "check.h"

static conclave_error error;
static conclave_test_cluster* cluster;
static conclave_client* client;
static signal_box box;

static void raise_box(void* user) { box_raise(user); }
static void expect_ok(void* user, const conclave_error* outcome) {
  CHECK(outcome->code == CONCLAVE_OK);
  box_raise(user);
}
static void expect_two(void* user, const conclave_error* outcome, uint64_t count) {
  CHECK(count == 2);
  expect_ok(user, outcome);
}
static void expect_revision(void* user, const conclave_error* outcome, conclave_revision revision) {
  CHECK(revision > 0);
  expect_ok(user, outcome);
}

static void lead(void* user, conclave_stop* stop, const conclave_guard* guard) {
  if (++*(int*)user == 2) return;
  WORKS(conclave_test_cluster_expire_lease(cluster, guard->lease, &error));
  conclave_watch* idle = NULL;
  conclave_notice* notice = NULL;
  conclave_watch_options later = CONCLAVE_WATCH_OPTIONS;
  later.from = guard->create_revision;
  WORKS(conclave_watch_open(client, conclave_one(conclave_text("never")), &later, &idle, &error));
  conclave_stop_bind(stop);
  while (conclave_watch_next(idle, 60000, &notice, &error) == CONCLAVE_OK) conclave_notice_free(notice);
  CHECK(error.code == CONCLAVE_CANCELLED && conclave_stop_is_raised(stop));
  CHECK(conclave_put(client, conclave_text("a"), conclave_text("1"), NULL, 60000, NULL, &error) == CONCLAVE_CANCELLED);
  conclave_watch_free(idle);
}

static void leader_loop(void) {
  conclave_election* election = NULL;
  int terms = 0;
  WORKS(conclave_election_new(client, "a", NULL, &election, &error));
  WORKS(conclave_election_run(election, conclave_text("me"), lead, &terms, NULL, &error));
  CHECK(terms == 2);
  conclave_election_free(election);
}

static void partitions(void) {
  const char* const names[] = {"x"};
  conclave_partitions* group = NULL;
  conclave_part* part = NULL;
  WORKS(conclave_partitions_new(client, "a", names, 1, NULL, &group, &error));
  WORKS(conclave_partitions_next(group, 60000, NULL, &part, &error));
  CHECK(strcmp(conclave_part_name(part), "x") == 0 && conclave_part_is_held(part) && conclave_part_guard(part)->lease != 0);
  box_init(&box);
  CHECK(conclave_part_on_stop(part, raise_box, &box) == CONCLAVE_OK);
  CHECK(conclave_partitions_leave_async(group, 60000, expect_ok, &box) == CONCLAVE_OK);
  box_await(&box, 1);
  CHECK(conclave_stop_is_raised(conclave_part_stop(part)));
  conclave_part_free(part);
  box_await(&box, 2);
  box_end(&box);
  conclave_partitions_free(group);
}

static conclave_code append(void* user, const conclave_kv* const* values, size_t count, conclave_txn* changes) {
  (void)user;
  CHECK(count == 1);
  if (values[0] != NULL && same(values[0]->value, "xx")) return CONCLAVE_NO_SPACE;
  return conclave_txn_put(changes, CONCLAVE_THEN, conclave_text("text"), conclave_text(values[0] == NULL ? "x" : "xx"), NULL);
}
static bool count_key(void* user, const conclave_kv* kv) {
  *(int*)user += same(kv->value, "xx");
  return true;
}

static void updates_and_scans(void) {
  const conclave_bytes key = conclave_text("text");
  WORKS(conclave_update(client, &key, 1, append, NULL, NULL, 60000, NULL, &error));
  box_init(&box);
  CHECK(conclave_update_async(client, &key, 1, append, NULL, 60000, expect_revision, &box) == CONCLAVE_OK);
  box_await(&box, 1);
  box_end(&box);
  CHECK(conclave_update(client, &key, 1, append, NULL, NULL, 60000, NULL, &error) == CONCLAVE_NO_SPACE);
  int found = 0;
  WORKS(conclave_scan(client, conclave_prefix(conclave_text("te")), false, count_key, &found, 60000, NULL, &error));
  CHECK(found == 1);
}

static void free_holds(void* user, const conclave_error* outcome, conclave_hold* const* holds, size_t count) {
  for (size_t i = 0; i < count; ++i) conclave_hold_free(holds[i]);
  expect_two(user, outcome, count);
}

static void several_locks(void) {
  const char* const names[] = {"a", "b"};
  conclave_multi_lock* both = NULL;
  conclave_hold *holds[2], *more[2];
  WORKS(conclave_multi_lock_new(client, names, 2, NULL, &both, &error));
  WORKS(conclave_multi_lock_take(both, 0, NULL, holds, &error));
  CHECK(conclave_multi_lock_take(both, 0, NULL, more, &error) == CONCLAVE_DEADLINE_EXCEEDED);
  box_init(&box);
  CHECK(conclave_multi_lock_take_async(both, 60000, NULL, free_holds, &box) == CONCLAVE_OK);
  for (int i = 0; i < 2; ++i) conclave_hold_free(holds[i]);
  box_await(&box, 1);
  box_end(&box);
  conclave_multi_lock_free(both);
}

static void batches(void) {
  const conclave_new_item work[] = {{conclave_text("1"), NULL}, {conclave_text("2"), NULL}};
  conclave_queue* queue = NULL;
  conclave_item* items[5];
  uint64_t number = 0;
  size_t count = 0;
  WORKS(conclave_queue_new(client, "a", NULL, &queue, &error));
  WORKS(conclave_queue_push_batch(queue, work, 2, 60000, &number, &error));
  WORKS(conclave_queue_take_batch(queue, 5, 0, 60000, NULL, items, &count, &error));
  CHECK(number == 2 && count == 2 && same(conclave_item_body(items[1]), "2") && conclave_item_certain_for_ms(items[0]) > 0);
  WORKS(conclave_item_release(items[1], 60000, &error));
  WORKS(conclave_queue_acknowledge_batch(queue, items, 2, 60000, &number, &error));
  CHECK(number == 1);
  for (size_t i = 0; i < count; ++i) conclave_item_free(items[i]);
  box_init(&box);
  CHECK(conclave_queue_push_batch_async(queue, work, 2, 60000, expect_two, &box) == CONCLAVE_OK);
  box_await(&box, 1);
  box_end(&box);
  WORKS(conclave_queue_purge(queue, false, 60000, &number, &error));
  CHECK(number == 3);
  conclave_queue_free(queue);
}

int main(int count, char** words) {
  CHECK(count == 2);
  WORKS(conclave_test_cluster_start(1, words[1], &cluster, &error));
  client = open_client(conclave_test_cluster_endpoints(cluster));
  leader_loop();
  partitions();
  updates_and_scans();
  several_locks();
  batches();
  conclave_stats stats = CONCLAVE_STATS;
  CHECK(conclave_client_stats(client, &stats) == CONCLAVE_OK);
  CHECK(stats.requests > 20 && stats.member != 0 && strcmp(stats.endpoint, conclave_test_cluster_endpoints(cluster)) == 0);
  conclave_client_free(client);
  conclave_test_cluster_free(cluster);
  return 0;
}
