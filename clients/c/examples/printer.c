/* A whole service. Every instance registers and prints jobs from a queue, and the one that leads also writes a report.
 *   CONCLAVE_CONNECTION=cluster/users/printer printer NAME */
#define _POSIX_C_SOURCE 200809L
#include <conclave/conclave.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

static const char* name;
static conclave_client* client;
static conclave_stop* shutdown_requested; /* never freed, because a signal can arrive until the very end */

static void on_signal(int number) {
  (void)number;
  conclave_stop_raise(shutdown_requested);
}

/* Returns false if `stop` has cut the sleep short. */
static bool sleep_for(int milliseconds, const conclave_stop* stop) {
  const struct timespec slice = {.tv_nsec = 20L * 1000 * 1000};
  for (; milliseconds > 0 && !conclave_stop_is_raised(stop); milliseconds -= 20) nanosleep(&slice, NULL);
  return !conclave_stop_is_raised(stop);
}

/* Returns the exit code. A call that the shutdown has cancelled has not failed. */
static int check(const char* what, const conclave_error* error) {
  if (error->code == CONCLAVE_OK || error->code == CONCLAVE_CANCELLED) return 0;
  fprintf(stderr, "cannot %s: %s\n", what, error->message);
  return 1;
}

static void write_reports(void* user, conclave_stop* stop, const conclave_guard* guard) {
  (void)user;
  char report[128];
  snprintf(report, sizeof report, "written by %s", name);
  /* The guard makes the cluster refuse the write once another instance leads. */
  conclave_put_options guarded = CONCLAVE_PUT_OPTIONS;
  guarded.guards = guard;
  guarded.guards_size = 1;

  printf("%s leads\n", name);
  conclave_stop_bind(stop); /* a loss also cancels a put that is waiting */
  do {
    conclave_error error;
    conclave_put(client, conclave_text("printer/report"), conclave_text(report), &guarded, 5000, NULL, &error);
    if (error.code && !conclave_stop_is_raised(stop)) printf("%s cannot report: %s\n", name, error.message);
  } while (sleep_for(1000, stop));
  conclave_stop_bind(NULL);
  printf("%s no longer leads\n", name);
}

static void* lead(void* error) {
  conclave_election* election = NULL;
  if (!conclave_election_new(client, "printer", NULL, &election, error))
    conclave_election_run(election, conclave_text(name), write_reports, NULL, shutdown_requested, error);
  conclave_election_free(election);
  conclave_stop_raise(shutdown_requested);
  return NULL;
}

static conclave_code print_job(void* user, conclave_stop* stop, conclave_item* job, conclave_error* error) {
  (void)user;
  if (!sleep_for(100, stop)) return CONCLAVE_CANCELLED; /* stands for the real work */

  /* The put and the acknowledgement are one write, so each job gets one receipt. */
  char key[160];
  snprintf(key, sizeof key, "printer/printed/%s", conclave_item_id(job));
  conclave_txn* const receipt = conclave_txn_new();
  conclave_code code = conclave_txn_put(receipt, CONCLAVE_THEN, conclave_text(key), conclave_item_body(job), NULL);
  if (!code) code = conclave_item_acknowledge(job, receipt, 5000, error);
  conclave_txn_free(receipt);
  if (!code) printf("%s printed %s\n", name, conclave_item_id(job));
  return code;
}

static void work(conclave_error* error) {
  conclave_worker_options options = CONCLAVE_WORKER_OPTIONS;
  options.concurrency = 2;
  conclave_queue* queue = NULL;
  if (!conclave_queue_new(client, "jobs", NULL, &queue, error))
    conclave_queue_run(queue, print_job, NULL, &options, shutdown_requested, error);
  conclave_queue_free(queue);
  conclave_stop_raise(shutdown_requested);
}

/* Both loops outlast outages. If the cluster refuses one of them, the whole service stops. */
static int lead_and_work(void) {
  conclave_error leader_error;
  conclave_error worker_error;
  pthread_t leader;
  if (pthread_create(&leader, NULL, lead, &leader_error)) return fputs("cannot start a thread\n", stderr), 1;
  work(&worker_error);
  pthread_join(leader, NULL);
  return check("lead", &leader_error) | check("work", &worker_error);
}

static void log_event(void* user, conclave_news_kind kind, const char* why) {
  (void)user;
  fprintf(stderr, "cluster: %s\n", kind == CONCLAVE_NEWS_REACHABLE ? "reachable again" : why);
}

static void log_state(void* user, conclave_registration_state state) {
  (void)user;
  fputs(state == CONCLAVE_REGISTRATION_REGISTERED ? "registered\n" : "not registered\n", stderr);
}

static int serve(void) {
  conclave_instance_options instance = CONCLAVE_INSTANCE_OPTIONS;
  instance.id = name;
  instance.address = "127.0.0.1";
  instance.port = 6310;
  conclave_registration_options options = CONCLAVE_REGISTRATION_OPTIONS;
  options.on_state = log_state;
  conclave_registration* registration = NULL;
  conclave_error error;
  if (conclave_registration_new(client, "printer", &instance, &options, &registration, &error) ||
      conclave_registration_ready(registration, CONCLAVE_FOREVER, shutdown_requested, &error)) {
    conclave_registration_free(registration);
    return check("register", &error);
  }

  const int code = lead_and_work();

  conclave_registration_deregister(registration, 5000, &error);
  check("deregister", &error); /* after a failure the entry expires with its lease */
  conclave_registration_free(registration);
  return code;
}

int main(int count, char** words) {
  if (count != 2) return fputs("usage: printer NAME\n", stderr), 2;
  name = words[1];
  setvbuf(stdout, NULL, _IOLBF, 0);
  shutdown_requested = conclave_stop_new();
  if (!shutdown_requested) return fputs("out of memory\n", stderr), 1;
  const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
  sigaction(SIGTERM, &action, NULL);
  sigaction(SIGINT, &action, NULL);

  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.on_news = log_event;
  conclave_error error;
  if (conclave_client_open(&options, &client, &error)) return check("connect", &error);
  const int code = serve();
  conclave_client_free(client);
  return code;
}
