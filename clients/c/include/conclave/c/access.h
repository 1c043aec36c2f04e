/// @file
/// Who may do what: users have roles, and roles grant keys. docs/operate/access.md has the rules.
#ifndef CONCLAVE_C_ACCESS_H
#define CONCLAVE_C_ACCESS_H

#include "conclave/c/client.h"
#include "conclave/c/kv.h"
#include "conclave/c/reply.h"

#ifdef __cplusplus
extern "C" {
#endif

/// What a grant allows.
typedef enum conclave_permission CONCLAVE_ENUM {
  CONCLAVE_PERMISSION_READ = 0,       ///< to read and watch the keys
  CONCLAVE_PERMISSION_WRITE = 1,      ///< to change them
  CONCLAVE_PERMISSION_READ_WRITE = 2  ///< both
} conclave_permission;

/// A change of the rules, with the fields of conclave_access that it reads.
typedef enum conclave_access_verb CONCLAVE_ENUM {
  CONCLAVE_ACCESS_ENABLE = 1,         ///< rules count from now on; needs a user root with a password and the role root
  CONCLAVE_ACCESS_DISABLE = 2,        ///< everybody may do everything
  CONCLAVE_ACCESS_USER_ADD = 3,       ///< user, password; NULL: only a certificate of that name proves who asks
  CONCLAVE_ACCESS_USER_REMOVE = 4,    ///< user
  CONCLAVE_ACCESS_USER_PASSWORD = 5,  ///< user, password
  CONCLAVE_ACCESS_USER_GRANT = 6,     ///< user, role
  CONCLAVE_ACCESS_USER_REVOKE = 7,    ///< user, role
  CONCLAVE_ACCESS_USER_HOME = 8,      ///< user, prefix: the user's clients put it before all keys and do not show it
  CONCLAVE_ACCESS_USER_RATE = 9,      ///< user, rate
  CONCLAVE_ACCESS_ROLE_ADD = 10,      ///< role
  CONCLAVE_ACCESS_ROLE_REMOVE = 11,   ///< role
  CONCLAVE_ACCESS_ROLE_GRANT = 12,    ///< role, keys, permission
  CONCLAVE_ACCESS_ROLE_REVOKE = 13,   ///< role, keys
  CONCLAVE_ACCESS_QUOTA_SET = 14,     ///< prefix, bytes_max, keys_max, leases_max, watches_max
  CONCLAVE_ACCESS_QUOTA_REMOVE = 15   ///< prefix
} conclave_access_verb;

/// One change of the rules.
typedef struct conclave_access {
  size_t struct_size;              ///< set by CONCLAVE_ACCESS
  conclave_access_verb verb;       ///< which one
  const char* user;                ///< its name
  const char* password;            ///< of the user
  const char* role;                ///< its name
  conclave_keys keys;              ///< as the store has them, a user's home included
  conclave_permission permission;  ///< on the keys
  conclave_bytes prefix;           ///< a home, or what a quota is for
  uint64_t rate;                   ///< requests of the user that a member takes in a second; 0: no limit
  uint64_t bytes_max;              ///< of keys and values; 0: no limit, as for the following
  uint64_t keys_max;               ///< how many
  uint64_t leases_max;             ///< of users whose home lies under the prefix
  uint64_t watches_max;            ///< at each member
} conclave_access;

/// No change yet.
#define CONCLAVE_ACCESS CONCLAVE_OPTIONS_OF(conclave_access)

/// Changes the rules; that counts from the next request on. The reply's kind is CONCLAVE_REPLY_ACKNOWLEDGED.
CONCLAVE_API conclave_code conclave_access_change(conclave_client* client, const conclave_access* change, int64_t timeout_ms,
                                                  conclave_reply** reply, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_access_change_async(conclave_client* client, const conclave_access* change, int64_t timeout_ms,
                                                        conclave_reply_callback done, void* user);
/// Who may do what, as far as this client's user may know. The reply's kind is CONCLAVE_REPLY_ACCESS.
CONCLAVE_API conclave_code conclave_access_list(conclave_client* client, int64_t timeout_ms, conclave_reply** reply,
                                                conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_access_list_async(conclave_client* client, int64_t timeout_ms, conclave_reply_callback done,
                                                      void* user);

/// Somebody who can log in.
typedef struct conclave_access_user {
  const char* name;          ///< of the user
  const char* const* roles;  ///< roles_size names
  size_t roles_size;         ///< how many roles
  conclave_bytes home;       ///< empty: none
  uint64_t rate;             ///< requests that a member takes in a second; 0: no limit
  bool has_password;         ///< false: only a certificate of that name proves who asks
} conclave_access_user;

/// What a role allows on some keys.
typedef struct conclave_access_grant {
  const char* role;                ///< who has it may do that
  conclave_keys keys;              ///< which
  conclave_permission permission;  ///< on them
} conclave_access_grant;

/// What may lie under a prefix, and what does.
typedef struct conclave_access_quota {
  conclave_bytes prefix;  ///< where
  uint64_t bytes_max;     ///< of keys and values; 0: no limit, as for the other limits
  uint64_t keys_max;      ///< how many
  uint64_t leases_max;    ///< of users whose home lies under the prefix
  uint64_t watches_max;   ///< at each member
  uint64_t bytes_used;    ///< now
  uint64_t keys_used;     ///< now
  uint64_t leases_used;   ///< now
  uint64_t watches_used;  ///< now, at the member that answered
} conclave_access_quota;

/// Whether the rules count.
CONCLAVE_API bool conclave_reply_access_enabled(const conclave_reply* reply);
/// One of the users, in the order of their names; NULL beyond the end.
CONCLAVE_API const conclave_access_user* conclave_reply_access_user(const conclave_reply* reply, size_t position);
/// The name of one of the roles, in order; NULL beyond the end.
CONCLAVE_API const char* conclave_reply_access_role(const conclave_reply* reply, size_t position);
/// One of the grants of all roles, in the order of these; NULL beyond the end.
CONCLAVE_API const conclave_access_grant* conclave_reply_access_grant(const conclave_reply* reply, size_t position);
/// One of the quotas, in the order of their prefixes; NULL beyond the end.
CONCLAVE_API const conclave_access_quota* conclave_reply_access_quota(const conclave_reply* reply, size_t position);

#ifdef __cplusplus
}
#endif

#endif
