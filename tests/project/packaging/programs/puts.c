/* Writes one key to the cluster whose endpoints are its argument. */
#include <conclave/conclave.h>
#include <stdio.h>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.endpoints = argv[1];
  conclave_client* client = NULL;
  conclave_error error;
  conclave_code code = conclave_client_open(&options, &client, &error);
  if (code == CONCLAVE_OK)
    code = conclave_put(client, conclave_text("greeting"), conclave_text("hello"), NULL, 60000, NULL, &error);
  if (code != CONCLAVE_OK) fprintf(stderr, "%s\n", error.message);
  conclave_client_free(client);
  return code == CONCLAVE_OK ? 0 : 1;
}
