/* Workers that move money between accounts, each amount exactly once. Run any number of them on both queues:
 *   bank debits & bank credits &
 *   conclavectl queue push debits 'ann -5 bob'
 */
#include <conclave/conclave.h>
#include <stdio.h>
#include <stdlib.h>

static conclave_client* client;

/* An item is "ACCOUNT AMOUNT", and for a debit also the account that gets the money. */
static conclave_code try_booking(conclave_item* item, conclave_error* error) {
  char account[64], payee[64] = "", key[80], receipt[240], sum[24], booked[24], credit[96];
  long amount = 0;
  if (sscanf((const char*)conclave_item_body(item).data, "%63s %ld %63s", account, &amount, payee) < 2) return CONCLAVE_MALFORMED;
  snprintf(key, sizeof key, "accounts/%s", account);
  conclave_reply* read = NULL;
  if (conclave_get(client, conclave_text(key), NULL, 5000, &read, error)) return error->code;
  const conclave_kv* const balance = conclave_reply_kv(read, 0);
  snprintf(sum, sizeof sum, "%ld", (balance ? atol((const char*)balance->value.data) : 0) + amount);
  snprintf(receipt, sizeof receipt, "receipts/%s/%s", account, conclave_item_id(item));
  snprintf(booked, sizeof booked, "%ld", amount);
  snprintf(credit, sizeof credit, "%s %ld", payee, -amount);
  conclave_push_options same_id = CONCLAVE_PUSH_OPTIONS;
  same_id.id = conclave_item_id(item);

  conclave_txn* const booking = conclave_txn_new();
  conclave_code code = conclave_txn_if_mod_revision(booking, conclave_text(key), balance ? balance->mod_revision : 0);
  if (!code) code = conclave_txn_put(booking, CONCLAVE_THEN, conclave_text(key), conclave_text(sum), NULL);
  if (!code) code = conclave_txn_put(booking, CONCLAVE_THEN, conclave_text(receipt), conclave_text(booked), NULL);
  if (!code && payee[0]) code = conclave_txn_push(booking, CONCLAVE_THEN, "credits", conclave_text(credit), &same_id);
  if (!code) code = conclave_item_acknowledge(item, booking, 5000, error);
  conclave_txn_free(booking);
  conclave_reply_free(read);
  return code;
}

static conclave_code book(void* user, conclave_stop* stop, conclave_item* item, conclave_error* error) {
  (void)user, (void)stop;
  conclave_code code = CONCLAVE_CONDITION_FAILED;
  while (code == CONCLAVE_CONDITION_FAILED) code = try_booking(item, error);
  return code;
}

int main(int count, char** words) {
  if (count != 2) return fputs("usage: bank debits|credits\n", stderr), 2;
  conclave_error error;
  conclave_queue* queue = NULL;
  const bool failed = conclave_client_open(NULL, &client, &error) || conclave_queue_new(client, words[1], NULL, &queue, &error) ||
                      conclave_queue_run(queue, book, NULL, NULL, NULL, &error);
  if (failed) fprintf(stderr, "%s\n", error.message);
  conclave_queue_free(queue);
  conclave_client_free(client);
  return failed;
}
