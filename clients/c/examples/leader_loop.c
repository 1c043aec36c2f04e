/* Work that only the leader does, and that is stopped when it loses the lead.   leader_loop ENDPOINT[,ENDPOINT...] */
#include <conclave/conclave.h>
#include <stdio.h>

static int fail(const conclave_error* error) { return fprintf(stderr, "%s\n", error->message), 1; }

static void write_report(void* client, conclave_stop* stop, const conclave_guard* guard) {
  conclave_put_options guarded = CONCLAVE_PUT_OPTIONS;
  guarded.guards = guard;
  guarded.guards_size = 1;
  conclave_stop_bind(stop); /* a loss cancels the calls below */
  while (!conclave_stop_is_raised(stop))
    if (!conclave_put(client, conclave_text("report"), conclave_text("done"), &guarded, 5000, NULL, NULL)) return;
}

int main(int count, char** words) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  if (count > 1) options.endpoints = words[1];
  conclave_client* client = NULL;
  conclave_error error;
  if (conclave_client_open(&options, &client, &error)) return fail(&error);

  conclave_election* election = NULL;
  if (conclave_election_new(client, "reports", NULL, &election, &error) ||
      conclave_election_run(election, conclave_text("me"), write_report, client, NULL, &error))
    return fail(&error);
  puts("the report was written by the leader");
  conclave_election_free(election);
  conclave_client_free(client);
  return 0;
}
