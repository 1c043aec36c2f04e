/* An update that retries, several locks at once, and a scan.   accounts ENDPOINT[,ENDPOINT...] */
#include <conclave/conclave.h>
#include <stdio.h>

static int fail(const conclave_error* error) { return fprintf(stderr, "%s\n", error->message), 1; }

static conclave_code open_account(void* user, const conclave_kv* const* values, size_t count, conclave_txn* changes) {
  (void)user, (void)count;
  return values[0] != NULL ? CONCLAVE_OK
                           : conclave_txn_put(changes, CONCLAVE_THEN, conclave_text("till/ann"), conclave_text("10"), NULL);
}

static bool print(void* user, const conclave_kv* kv) {
  (void)user;
  return printf("%s has %s\n", (const char*)kv->key.data, (const char*)kv->value.data) > 0;
}

int main(int count, char** words) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  if (count > 1) options.endpoints = words[1];
  conclave_client* client = NULL;
  conclave_error error;
  if (conclave_client_open(&options, &client, &error)) return fail(&error);

  const conclave_bytes key = conclave_text("till/ann");
  if (conclave_update(client, &key, 1, open_account, NULL, NULL, 5000, NULL, &error)) return fail(&error);

  const char* const names[] = {"till/ann", "till/bob"};
  conclave_multi_lock* both = NULL;
  conclave_hold* holds[2];
  if (conclave_multi_lock_new(client, names, 2, NULL, &both, &error) ||
      conclave_multi_lock_take(both, 10000, NULL, holds, &error) ||
      conclave_scan(client, conclave_prefix(conclave_text("till/")), false, print, NULL, 5000, NULL, &error))
    return fail(&error);
  for (int i = 0; i < 2; ++i) conclave_hold_free(holds[i]);
  conclave_multi_lock_free(both);
  conclave_client_free(client);
  return 0;
}
