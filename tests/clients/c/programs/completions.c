/* Completion queues: batches, waiting threads, signals, what abandoning gives back, streams, and ending in any order. */
#define _POSIX_C_SOURCE 200809L
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <unistd.h>

#include "check.h"

enum { PATIENCE = 60000 };
#define STARTS(call) CHECK((call) == CONCLAVE_OK)
#define USER(tag) conclave_tag_user(tag)

static conclave_error error;
static conclave_test_cluster* cluster;
static conclave_client* client;
static conclave_completions* queue;
static conclave_tag next_tag;

static conclave_completion after(conclave_tag tag, uint64_t seen, conclave_completion_kind kind, conclave_code code) {
  conclave_completion got;
  CHECK(conclave_tag_wait(tag, seen, PATIENCE, &got) == CONCLAVE_OK);
  if (got.kind != kind || got.code != code)
    fprintf(stderr, "wanted kind %u, got kind %u: %s\n", kind, got.kind, got.message ? got.message : "ok");
  CHECK(got.tag == tag && got.index == seen + 1 && got.kind == kind && got.code == code);
  return got;
}
static conclave_completion result(conclave_tag tag, conclave_completion_kind kind) { return after(tag, 0, kind, CONCLAVE_OK); }
static bool readable(int timeout_ms) {
  struct pollfd polled = {conclave_completions_fd(queue), POLLIN, 0};
  return poll(&polled, 1, timeout_ms) == 1;
}
static void put(const char* key, const char* value) {
  WORKS(conclave_put(client, conclave_text(key), conclave_text(value), NULL, PATIENCE, NULL, &error));
}

/* Returns the revision of the last. */
static conclave_revision put_many(const char* prefix, int count, int keys) {
  const conclave_tag first = next_tag;
  conclave_revision last = 0;
  for (int started = 0, done = 0; done < count;) {
    for (; started < count && started - done < 100; ++started) {
      char key[32];
      snprintf(key, sizeof key, "%s%04d", prefix, started % keys);
      STARTS(conclave_put_async(client, conclave_text(key), conclave_text("v"), NULL, PATIENCE, conclave_complete_reply_revision,
                                USER(next_tag++)));
    }
    conclave_completion batch[16];
    CHECK(readable(PATIENCE));
    const int taken = conclave_completions_take(queue, batch, 16, 0);
    CHECK(taken == 16 || batch[taken].tag == 0);
    for (int i = 0; i < taken; ++i, ++done) {
      CHECK(batch[i].tag >= first && batch[i].tag < next_tag && batch[i].code == CONCLAVE_OK);
      CHECK(batch[i].last && batch[i].closed && batch[i].revision > 0);
      if (batch[i].revision > last) last = batch[i].revision;
    }
  }
  return last;
}

/* A stall of the machine must not cost what is held. */
static conclave_lock_options lasting(void) {
  conclave_lock_options options = CONCLAVE_LOCK_OPTIONS;
  options.ttl_ms = 2 * PATIENCE;
  return options;
}

static void replies_and_errors(void) {
  put_many("k/", 40, 40);
  CHECK(!readable(0) && conclave_completions_open_tags(queue) == 0);
  conclave_tag tag = next_tag++;
  STARTS(conclave_get_async(client, conclave_text("k/0007"), NULL, PATIENCE, conclave_complete_reply, USER(tag)));
  conclave_completion got;
  CHECK(conclave_completions_take(queue, &got, 1, PATIENCE) == 1 && got.value == 1 && !got.closed);
  CHECK(result(tag, CONCLAVE_COMPLETION_REPLY).object == got.object && same(conclave_reply_kv(got.object, 0)->value, "v"));
  conclave_tag_abandon(tag);
  conclave_tag_abandon(tag);
  CHECK(conclave_tag_wait(tag, 0, PATIENCE, &got) == CONCLAVE_SHUTTING_DOWN);

  STARTS(conclave_lease_revoke_async(client, 12345, PATIENCE, conclave_complete_reply, USER(tag = next_tag++)));
  got = after(tag, 0, CONCLAVE_COMPLETION_REPLY, CONCLAVE_LEASE_NOT_FOUND);
  CHECK(got.object == NULL && strstr(got.message, "lease") != NULL);
  conclave_tag_abandon(tag);

  conclave_last_error(conclave_get_async(client, conclave_data(NULL, 1), NULL, 0, conclave_complete_reply, USER(next_tag++)),
                      &error);
  CHECK(error.code == CONCLAVE_INVALID_ARGUMENT && strstr(error.message, "NULL") != NULL);
  CHECK(conclave_scan_begin(client, conclave_prefix(conclave_text("k/")), NULL, 0, 7) == CONCLAVE_INVALID_ARGUMENT);
}

static atomic_bool interrupted;
static void on_signal(int number) { (void)number; }
static void* keep_signalling(void* thread) {
  for (int i = 0; i < PATIENCE && !interrupted; ++i) pthread_kill(*(pthread_t*)thread, SIGUSR1), poll(NULL, 0, 1);
  return NULL;
}
static void signals_end_waits(conclave_tag idle) {
  struct sigaction action = {0};
  action.sa_handler = on_signal;
  CHECK(sigaction(SIGUSR1, &action, NULL) == 0);
  pthread_t self = pthread_self(), other;
  CHECK(pthread_create(&other, NULL, keep_signalling, &self) == 0);
  conclave_completion got;
  CHECK(conclave_tag_wait(idle, 0, CONCLAVE_FOREVER, &got) == CONCLAVE_TIMEOUT);
  CHECK(conclave_completions_take(queue, &got, 1, CONCLAVE_FOREVER) == 0);
  interrupted = true;
  CHECK(pthread_join(other, NULL) == 0);
}

static void locks(void) {
  conclave_mutex* mutex = NULL;
  conclave_lock_options options = lasting();
  options.owner = "with a lease of its own";
  WORKS(conclave_mutex_new(client, "m", &options, &mutex, &error));
  conclave_tag tags[4];
  for (int i = 0; i < 4; ++i) {
    STARTS(conclave_mutex_lock_async(mutex, CONCLAVE_FOREVER, NULL, conclave_complete_hold, USER(tags[i] = next_tag++)));
    if (i == 0) result(tags[0], CONCLAVE_COMPLETION_HOLD);
  }
  signals_end_waits(tags[1]);
  conclave_tag_cancel(tags[1]);
  after(tags[1], 0, CONCLAVE_COMPLETION_HOLD, CONCLAVE_CANCELLED);
  for (int i = 2; i >= 0; --i) conclave_tag_abandon(tags[i]); /* one that waits, one that failed, and the unclaimed hold */
  result(tags[3], CONCLAVE_COMPLETION_HOLD);
  void *hold = NULL, *again = NULL;
  CHECK(conclave_tag_claim(tags[3], 0, &hold) == CONCLAVE_OK && conclave_tag_claim(tags[3], 0, &again) != CONCLAVE_OK);
  conclave_tag_abandon(tags[3]);
  CHECK(conclave_hold_is_held(hold) && again == NULL);

  const conclave_tag lost = next_tag++;
  STARTS(conclave_hold_on_lost(hold, conclave_complete_lost, USER(lost)));
  WORKS(conclave_test_cluster_expire_lease(cluster, conclave_hold_guard(hold)->lease, &error));
  CHECK(!result(lost, CONCLAVE_COMPLETION_LOST).last);
  conclave_tag_abandon(lost);
  conclave_hold_free(hold);
  conclave_mutex_free(mutex);
}

static void items_cost_no_attempt(void) {
  conclave_queue* work = NULL;
  const conclave_lock_options options = lasting();
  WORKS(conclave_queue_new(client, "work", &options, &work, &error));
  conclave_tag tag = next_tag++;
  STARTS(conclave_queue_push_async(work, conclave_text("job"), NULL, PATIENCE, conclave_complete_pushed, USER(tag)));
  CHECK(((const conclave_pushed*)result(tag, CONCLAVE_COMPLETION_PUSHED).object)->is_new);
  conclave_tag_abandon(tag);
  for (int round = 0; round < 12; ++round) {
    STARTS(conclave_queue_take_batch_async(work, 2, 0, PATIENCE, NULL, conclave_complete_items, USER(tag = next_tag++)));
    conclave_completion got;
    if (round % 2 == 0) {
      got = result(tag, CONCLAVE_COMPLETION_ITEMS);
      CHECK(got.value == 1 && conclave_item_attempt(*(conclave_item* const*)got.object) == 1);
    } else {
      conclave_tag_wait(tag, 0, round / 2, &got);
    }
    conclave_tag_abandon(tag);
  }
  conclave_item* item = NULL;
  WORKS(conclave_queue_take(work, 0, PATIENCE, NULL, &item, &error));
  CHECK(conclave_item_attempt(item) == 1);
  conclave_item_free_unseen(item);
  conclave_queue_free(work);
}

static void unclaimed_lease_is_revoked(void) {
  const conclave_tag tag = next_tag++, watching = next_tag++;
  STARTS(conclave_lease_open_async(client, 600000, NULL, PATIENCE, conclave_complete_lease, USER(tag)));
  conclave_put_options on_lease = CONCLAVE_PUT_OPTIONS;
  on_lease.lease = conclave_lease_id_of(result(tag, CONCLAVE_COMPLETION_LEASE).object);
  conclave_reply* reply = NULL;
  WORKS(conclave_put(client, conclave_text("leased"), conclave_text(""), &on_lease, PATIENCE, &reply, &error));
  conclave_watch_options options = CONCLAVE_WATCH_OPTIONS;
  options.from = conclave_reply_header(reply)->revision;
  options.on_notice = conclave_complete_notice;
  options.user = USER(watching);
  options.progress_when_caught_up = true;
  conclave_reply_free(reply);
  put("other", "lets the watch make progress");
  conclave_watch* watch = NULL;
  WORKS(conclave_watch_open(client, conclave_one(conclave_text("leased")), &options, &watch, &error));
  CHECK(result(watching, CONCLAVE_COMPLETION_NOTICE).value == 1);
  conclave_completion got = after(watching, 1, CONCLAVE_COMPLETION_NOTICE, CONCLAVE_OK);
  CHECK(conclave_notice_kind_of(got.object) == CONCLAVE_NOTICE_PROGRESS);
  conclave_tag_abandon(tag);
  while (got.value == 0 && got.index < 20) got = after(watching, got.index, CONCLAVE_COMPLETION_NOTICE, CONCLAVE_OK);
  const conclave_event* event = conclave_notice_event(got.object, 0);
  CHECK(event != NULL && event->kind == CONCLAVE_EVENT_LEASE_REVOKED && strcmp(event->user, "") == 0);
  conclave_watch_free(watch);
  conclave_tag_abandon(watching);
}

/* More revisions than may wait: the watch loses none, and the view merges its steps. */
static void slow_readers(void) {
  enum { WRITES = 1100, KEYS = 5 };
  conclave_completions* other = NULL;
  WORKS(conclave_completions_new(&other, &error));
  const conclave_tag watching = conclave_completions_first_tag(other), viewing = watching + 1;
  conclave_view_options mirror = CONCLAVE_VIEW_OPTIONS;
  mirror.on_change = conclave_complete_view_step;
  mirror.user = USER(viewing);
  conclave_view* view = NULL;
  WORKS(conclave_view_new(client, conclave_text("w/"), &mirror, &view, &error));
  WORKS(conclave_view_ready(view, PATIENCE, NULL, &error));
  conclave_watch_options options = CONCLAVE_WATCH_OPTIONS;
  options.from = conclave_view_revision(view) + 1;
  options.on_notice = conclave_complete_notice;
  options.user = USER(watching);
  conclave_watch* watch = NULL;
  WORKS(conclave_watch_open(client, conclave_prefix(conclave_text("w/")), &options, &watch, &error));
  const conclave_revision last = put_many("w/", WRITES, KEYS);
  WORKS(conclave_view_sync(view, PATIENCE, NULL, NULL, &error));

  conclave_completion got = {0};
  uint64_t versions[KEYS] = {0};
  for (int events = 0; events < WRITES; events += (int)got.value) {
    got = after(watching, got.index, CONCLAVE_COMPLETION_NOTICE, CONCLAVE_OK);
    if (got.value == 0) continue;
    const conclave_kv* kv = conclave_notice_event(got.object, 0)->kv;
    CHECK(kv->version == ++versions[atoi((const char*)kv->key.data + 2)]);
  }
  conclave_watch_cancel(watch);
  while (!got.last) CHECK(conclave_tag_wait(watching, got.index, PATIENCE, &got) == CONCLAVE_OK);
  CHECK(got.code == CONCLAVE_SHUTTING_DOWN);

  memset(versions, 0, sizeof versions);
  for (got.index = 0, got.revision = 0; got.revision < last;) {
    got = after(viewing, got.index, CONCLAVE_COMPLETION_VIEW_STEP, CONCLAVE_OK);
    for (size_t i = 0; i < (size_t)got.value; ++i) {
      const conclave_view_change* change = conclave_view_step_at(got.object, i);
      uint64_t* version = &versions[atoi((const char*)change->key.data + 2)];
      CHECK(*version == (change->before ? change->before->version : 0));
      *version = change->after->version;
    }
  }
  CHECK(got.index == 1025 && got.skipped > 0);
  for (int i = 0; i < KEYS; ++i) CHECK(versions[i] == WRITES / KEYS);
  conclave_completions_free(other);
  put("w/0000", "for a queue that is gone");
  conclave_view_free(view);
  conclave_watch_free(watch);
}

static void updates(void) {
  const conclave_bytes key = conclave_text("u");
  conclave_tag tag = next_tag++;
  conclave_txn* changes = conclave_txn_new();
  STARTS(conclave_txn_put(changes, CONCLAVE_THEN, key, conclave_text("mine"), NULL));
  STARTS(conclave_update_begin(client, &key, 1, NULL, PATIENCE, tag));
  CHECK(*(const conclave_kv* const*)result(tag, CONCLAVE_COMPLETION_COMPUTE).object == NULL);
  put("u", "theirs");
  STARTS(conclave_tag_answer(tag, changes));
  STARTS(conclave_tag_answer(tag, NULL)); /* must not answer the second round */
  CHECK(same((*(const conclave_kv* const*)after(tag, 1, CONCLAVE_COMPLETION_COMPUTE, CONCLAVE_OK).object)->value, "theirs"));
  STARTS(conclave_tag_answer(tag, changes));
  const conclave_completion done = after(tag, 2, CONCLAVE_COMPLETION_REVISION, CONCLAVE_OK);
  conclave_tag_abandon(tag);
  conclave_txn_free(changes);

  STARTS(conclave_update_begin(client, &key, 1, NULL, PATIENCE, tag = next_tag++));
  const conclave_kv* now = *(const conclave_kv* const*)result(tag, CONCLAVE_COMPLETION_COMPUTE).object;
  CHECK(done.last && same(now->value, "mine") && now->mod_revision == done.revision);
  conclave_tag_cancel(tag);
  after(tag, 1, CONCLAVE_COMPLETION_REVISION, CONCLAVE_CANCELLED);
  conclave_tag_abandon(tag);
}

static void scans(void) {
  const conclave_tag tag = next_tag++;
  conclave_range_options options = CONCLAVE_RANGE_OPTIONS;
  options.limit = 16;
  STARTS(conclave_scan_begin(client, conclave_prefix(conclave_text("k/")), &options, PATIENCE, tag));
  const conclave_completion first = result(tag, CONCLAVE_COMPLETION_REPLY);
  put("k/9999", "too late");
  CHECK(first.value == 16 && !first.last && after(tag, 1, CONCLAVE_COMPLETION_REPLY, CONCLAVE_OK).value == 16);
  const conclave_completion third = after(tag, 2, CONCLAVE_COMPLETION_REPLY, CONCLAVE_OK);
  CHECK(third.value == 8 && third.last && third.revision == first.revision);
  conclave_tag_abandon(tag);
}

static void leader_loops(void) {
  conclave_election* election = NULL;
  const conclave_lock_options options = lasting();
  WORKS(conclave_election_new(client, "e", &options, &election, &error));
  const conclave_tag first = next_tag++, second = next_tag++, observing = next_tag++;
  STARTS(conclave_election_run_begin(election, conclave_text("one"), false, first));
  const conclave_completion term = result(first, CONCLAVE_COMPLETION_TERM);
  conclave_observation* observation = NULL;
  WORKS(conclave_election_observe(election, conclave_complete_leader, USER(observing), &observation, &error));
  CHECK(same(((const conclave_leader*)result(observing, CONCLAVE_COMPLETION_LEADER).object)->value, "one"));
  conclave_observation_free(observation);
  conclave_tag_abandon(observing);
  CHECK(conclave_leadership_is_leader(term.object) && conclave_leadership_token(term.object) == term.revision);
  WORKS(conclave_test_cluster_expire_lease(cluster, conclave_leadership_guard(term.object)->lease, &error));
  after(first, 1, CONCLAVE_COMPLETION_STOP, CONCLAVE_OK);
  STARTS(conclave_tag_answer(first, NULL));
  CHECK(after(first, 2, CONCLAVE_COMPLETION_TERM, CONCLAVE_OK).revision > term.revision);
  STARTS(conclave_election_run_begin(election, conclave_text("two"), false, second));
  conclave_tag_abandon(first);
  result(second, CONCLAVE_COMPLETION_TERM);
  void* leadership = NULL;
  STARTS(conclave_tag_claim(second, 0, &leadership));
  conclave_leadership_free(leadership); /* if this resigned, another term would follow */
  STARTS(conclave_tag_answer(second, NULL));
  CHECK(after(second, 1, CONCLAVE_COMPLETION_DONE, CONCLAVE_OK).last);
  conclave_tag_abandon(second);
  conclave_election_free(election);
}

static void forked_child(void) {
  const conclave_tag tag = next_tag++;
  STARTS(conclave_get_async(client, conclave_text("u"), NULL, PATIENCE, conclave_complete_reply, USER(tag)));
  conclave_completion got;
  while (conclave_tag_wait(tag, 0, 0, NULL) == CONCLAVE_TIMEOUT) poll(NULL, 0, 1);
  const pid_t child = fork();
  if (child == 0) {
    alarm(60);
    CHECK(conclave_tag_wait(tag, 0, CONCLAVE_FOREVER, &got) == CONCLAVE_SHUTTING_DOWN);
    CHECK(conclave_completions_take(queue, &got, 1, CONCLAVE_FOREVER) == -1 && conclave_completions_fd(queue) == -1);
    conclave_tag_abandon(tag);
    conclave_completions_free(queue);
    execl("/bin/true", "true", (char*)NULL); /* a leak checker would miss the parent's threads */
    _exit(1);
  }
  int status = -1;
  CHECK(waitpid(child, &status, 0) == child && status == 0);
  CHECK(readable(0) && conclave_completions_take(queue, &got, 1, 0) == 1 && got.tag == tag);
  conclave_tag_abandon(tag);
}

static void* wait_until_closed(void* tag) {
  conclave_completion got;
  const conclave_code code = conclave_tag_wait(*(conclave_tag*)tag, 0, CONCLAVE_FOREVER, &got);
  CHECK(code == CONCLAVE_SHUTTING_DOWN || (code == CONCLAVE_OK && got.code != CONCLAVE_OK));
  return NULL;
}
static void free_client(void* handle) { CHECK(conclave_client_free(handle) == CONCLAVE_OK); }
static void free_queue(void* handle) { conclave_completions_free(handle); }
static void free_election(void* handle) { conclave_election_free(handle); }

static void any_order(void) {
  static const int orders[6][3] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};
  const conclave_free_function frees[] = {free_client, free_queue, free_election};
  for (int round = 0; round < 6; ++round) {
    conclave_client* own = open_client(conclave_test_cluster_endpoints(cluster));
    conclave_completions* completions = NULL;
    conclave_election* election = NULL;
    const char name[] = {(char)('a' + round), 'x', 0};
    WORKS(conclave_completions_new(&completions, &error));
    WORKS(conclave_election_new(own, name, NULL, &election, &error));
    const conclave_tag first = conclave_completions_first_tag(completions);
    const conclave_bytes key = conclave_text("u");
    STARTS(conclave_election_run_begin(election, key, true, first));
    STARTS(conclave_update_begin(own, &key, 1, NULL, PATIENCE, first + 1));
    STARTS(conclave_lease_open_async(own, 60000, NULL, PATIENCE, conclave_complete_lease, USER(first + 2)));
    result(first, CONCLAVE_COMPLETION_TERM);
    result(first + 1, CONCLAVE_COMPLETION_COMPUTE);
    conclave_barrier* barrier = NULL;
    conclave_tag waiting = first + 3;
    WORKS(conclave_barrier_new(own, name, &barrier, &error));
    WORKS(conclave_barrier_close(barrier, PATIENCE, &error));
    STARTS(conclave_barrier_wait_async(barrier, CONCLAVE_FOREVER, NULL, conclave_complete_done, USER(waiting)));
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, wait_until_closed, &waiting) == 0);
    void* handles[] = {own, completions, election};
    for (int i = 0; i < 6; ++i) conclave_free_and_clear(&handles[orders[round][i / 2]], frees[orders[round][i / 2]]);
    CHECK(pthread_join(thread, NULL) == 0);
    conclave_barrier_free(barrier);
    conclave_tag_abandon(first);
  }
}

int main(int count, char** words) {
  CHECK(count == 2);
  WORKS(conclave_test_cluster_start(1, words[1], &cluster, &error));
  client = open_client(conclave_test_cluster_endpoints(cluster));
  WORKS(conclave_completions_new(&queue, &error));
  next_tag = conclave_completions_first_tag(queue);
  replies_and_errors();
  locks();
  items_cost_no_attempt();
  unclaimed_lease_is_revoked();
  slow_readers();
  updates();
  scans();
  leader_loops();
  forked_child();
  any_order();
  CHECK(conclave_completions_open_tags(queue) == 0);
  conclave_completions_close(queue);
  conclave_completion got;
  CHECK(readable(0) && conclave_completions_take(queue, &got, 1, CONCLAVE_FOREVER) == -1);
  conclave_completions_free(queue);
  conclave_client_free(client);
  conclave_test_cluster_free(cluster);
  return 0;
}
