/* Users and roles, and clients of a user. Argument: the endpoints. The rules are gone afterwards. */
#define _POSIX_C_SOURCE 200809L
#include "check.h"

#include <time.h>

static conclave_access change_of(conclave_access_verb verb, const char* user, const char* role) {
  conclave_access change = CONCLAVE_ACCESS;
  change.verb = verb;
  change.user = user;
  change.role = role;
  return change;
}

static void change(conclave_client* client, conclave_access what) {
  conclave_error error;
  WORKS(conclave_access_change(client, &what, 20000, NULL, &error));
}

/* New members agree on the newest rules soon after they have met. */
static void add_role(conclave_client* client, const char* role) {
  const conclave_access what = change_of(CONCLAVE_ACCESS_ROLE_ADD, NULL, role);
  const struct timespec pause = {0, 50 * 1000 * 1000};
  conclave_code code = CONCLAVE_UNSUPPORTED;
  for (int tries = 0; code == CONCLAVE_UNSUPPORTED && tries < 600; ++tries) {
    if (tries > 0) nanosleep(&pause, NULL);
    code = conclave_access_change(client, &what, 20000, NULL, NULL);
  }
  CHECK(code == CONCLAVE_OK);
}

static void add_user(conclave_client* client, const char* user, const char* password, const char* role) {
  conclave_access add = change_of(CONCLAVE_ACCESS_USER_ADD, user, NULL);
  add.password = password;
  change(client, add);
  change(client, change_of(CONCLAVE_ACCESS_USER_GRANT, user, role));
}

static conclave_client* client_of(const char* endpoints, const char* user, const char* password) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.endpoints = endpoints;
  options.user = user;
  options.password = password;
  conclave_client* client = NULL;
  conclave_error error;
  WORKS(conclave_client_open(&options, &client, &error));
  return client;
}

static void lists_the_rules(conclave_client* client) {
  conclave_error error;
  conclave_reply* reply = NULL;
  WORKS(conclave_access_list(client, 20000, &reply, &error));
  CHECK(conclave_reply_kind_of(reply) == CONCLAVE_REPLY_ACCESS);
  CHECK(conclave_reply_access_enabled(reply));
  const conclave_access_user* ann = conclave_reply_access_user(reply, 0);
  CHECK(ann != NULL && strcmp(ann->name, "ann") == 0 && ann->has_password && ann->roles_size == 1);
  CHECK(strcmp(ann->roles[0], "team") == 0);
  CHECK(conclave_reply_access_user(reply, 2) == NULL);
  const conclave_access_grant* grant = conclave_reply_access_grant(reply, 0);
  CHECK(grant != NULL && strcmp(grant->role, "team") == 0 && grant->permission == CONCLAVE_PERMISSION_READ_WRITE);
  CHECK(grant->keys.kind == CONCLAVE_KEYS_PREFIX && same(grant->keys.begin, "team/"));
  conclave_reply_free(reply);
}

/* The advisories of etcd, through this library, the C++ client under it, and the binary protocol. ann may read and write team/, and
 * only write box/. `lease` holds the key secret. */
#define DENIED(call) CHECK((call) == CONCLAVE_PERMISSION_DENIED)

static void cve_2026_33343_nested_transactions(conclave_client* ann) {
  const conclave_bytes secret = conclave_text("secret");
  for (int kind = 0; kind < 8; ++kind) {
    const conclave_branch branch = kind < 4 ? CONCLAVE_THEN : CONCLAVE_ELSE;
    conclave_txn* inner = conclave_txn_new();
    conclave_txn* outer = conclave_txn_new();
    if (kind % 4 == 0) conclave_txn_range(inner, branch, conclave_one(secret), NULL);
    if (kind % 4 == 1) conclave_txn_put(inner, branch, secret, secret, NULL);
    if (kind % 4 == 2) conclave_txn_delete(inner, branch, conclave_one(secret), NULL);
    if (kind % 4 == 3) conclave_txn_if_exists(inner, secret);
    conclave_txn_nest(outer, branch, inner);
    DENIED(conclave_txn_commit(ann, outer, NULL, 20000, NULL, NULL));
    conclave_txn_free(inner);
    conclave_txn_free(outer);
  }
}

static void cve_2026_44283_previous_values_and_leases(conclave_client* ann, conclave_lease_id lease) {
  const conclave_bytes box = conclave_text("box/a");
  CHECK(conclave_put(ann, box, box, NULL, 20000, NULL, NULL) == CONCLAVE_OK);
  conclave_put_options ways[2] = {CONCLAVE_PUT_OPTIONS, CONCLAVE_PUT_OPTIONS};
  ways[0].want_previous = true;
  ways[1].lease = lease;
  for (int way = 0; way < 2; ++way) {
    DENIED(conclave_put(ann, box, box, &ways[way], 20000, NULL, NULL));
    conclave_txn* txn = conclave_txn_new();
    conclave_txn_put(txn, CONCLAVE_THEN, box, box, &ways[way]);
    DENIED(conclave_txn_commit(ann, txn, NULL, 20000, NULL, NULL));
    conclave_txn_free(txn);
  }
  DENIED(conclave_lease_revoke(ann, lease, 20000, NULL, NULL));
}

static void cve_2026_33413_without_login(const char* endpoints) {
  conclave_client* nobody = open_client(endpoints);
  CHECK(conclave_cluster_members(nobody, 20000, NULL, NULL) == CONCLAVE_UNAUTHENTICATED);
  CHECK(conclave_cluster_hash(nobody, 20000, NULL, NULL) == CONCLAVE_UNAUTHENTICATED);
  CHECK(conclave_lease_list(nobody, 0, 20000, NULL, NULL) == CONCLAVE_UNAUTHENTICATED);
  CHECK(conclave_lease_grant(nobody, 5000, NULL, 20000, NULL, NULL) == CONCLAVE_UNAUTHENTICATED);
  conclave_client_free(nobody);
}

static void ghsa_xg4h_6gfc_h4m8_open_ended_watches(conclave_client* ann) {
  conclave_error error;
  conclave_keys open_end = conclave_one(conclave_text("team/a"));
  open_end.kind = CONCLAVE_KEYS_FROM;
  conclave_watch* watch = NULL;
  conclave_notice* notice = NULL;
  WORKS(conclave_watch_open(ann, open_end, NULL, &watch, &error));
  WORKS(conclave_watch_next(watch, 20000, &notice, &error));
  CHECK(conclave_notice_kind_of(notice) == CONCLAVE_NOTICE_ENDED);
  DENIED(conclave_notice_error(notice)->code);
  conclave_notice_free(notice);
  conclave_watch_free(watch);
}

static void cve_2023_32082_keys_of_leases(conclave_client* ann, conclave_lease_id lease) {
  DENIED(conclave_lease_time_to_live(ann, lease, true, 20000, NULL, NULL));
}

static void advisories(const char* endpoints, conclave_client* root, conclave_client* ann) {
  conclave_error error;
  conclave_access grant = change_of(CONCLAVE_ACCESS_ROLE_GRANT, NULL, "team");
  grant.keys = conclave_prefix(conclave_text("box/"));
  grant.permission = CONCLAVE_PERMISSION_WRITE;
  change(root, grant);
  conclave_lease* lease = NULL;
  WORKS(conclave_lease_open(root, 600000, NULL, 20000, &lease, &error));
  conclave_put_options leased = CONCLAVE_PUT_OPTIONS;
  leased.lease = conclave_lease_id_of(lease);
  WORKS(conclave_put(root, conclave_text("secret"), conclave_text("hidden"), &leased, 20000, NULL, &error));
  cve_2026_33343_nested_transactions(ann);
  cve_2026_44283_previous_values_and_leases(ann, leased.lease);
  cve_2026_33413_without_login(endpoints);
  ghsa_xg4h_6gfc_h4m8_open_ended_watches(ann);
  cve_2023_32082_keys_of_leases(ann, leased.lease);
  conclave_lease_free(lease);
}

int main(int argc, char** argv) {
  CHECK(argc == 2);
  conclave_client* root = client_of(argv[1], "root", "of root");
  conclave_error error;
  add_role(root, "team");
  conclave_access grant = change_of(CONCLAVE_ACCESS_ROLE_GRANT, NULL, "team");
  grant.keys = conclave_prefix(conclave_text("team/"));
  grant.permission = CONCLAVE_PERMISSION_READ_WRITE;
  change(root, grant);
  add_user(root, "root", "of root", "root");
  add_user(root, "ann", "of ann", "team");
  change(root, change_of(CONCLAVE_ACCESS_ENABLE, NULL, NULL));
  lists_the_rules(root);

  const conclave_bytes value = conclave_text("1");
  conclave_client* ann = client_of(argv[1], "ann", "of ann");
  WORKS(conclave_put(ann, conclave_text("team/a"), value, NULL, 20000, NULL, &error));
  CHECK(conclave_put(ann, conclave_text("other"), value, NULL, 20000, NULL, &error) == CONCLAVE_PERMISSION_DENIED);
  CHECK(error.certainty == CONCLAVE_DEFINITE);
  advisories(argv[1], root, ann);
  conclave_client_free(ann);
  ann = client_of(argv[1], "ann", "wrong");
  CHECK(conclave_put(ann, conclave_text("team/a"), value, NULL, 20000, NULL, &error) == CONCLAVE_UNAUTHENTICATED);
  conclave_client_free(ann);

  conclave_access nameless = change_of(CONCLAVE_ACCESS_USER_REMOVE, NULL, NULL);
  CHECK(conclave_access_change(root, &nameless, 20000, NULL, &error) == CONCLAVE_INVALID_ARGUMENT);
  change(root, change_of(CONCLAVE_ACCESS_DISABLE, NULL, NULL));
  change(root, change_of(CONCLAVE_ACCESS_USER_REMOVE, "ann", NULL));
  change(root, change_of(CONCLAVE_ACCESS_ROLE_REMOVE, NULL, "team"));
  change(root, change_of(CONCLAVE_ACCESS_USER_REMOVE, "root", NULL));
  conclave_client_free(root);
  return 0;
}
