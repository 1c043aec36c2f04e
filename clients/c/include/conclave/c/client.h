/// @file
/// The client: one for a whole program.
#ifndef CONCLAVE_C_CLIENT_H
#define CONCLAVE_C_CLIENT_H

#include "conclave/c/base.h"

#ifdef __cplusplus
extern "C" {
#endif

/// A client. It connects by itself, finds the leader, and goes on through the loss of members.
typedef struct conclave_client conclave_client;

/// What a client tells of itself while it goes on trying.
typedef enum conclave_news_kind CONCLAVE_ENUM {
  CONCLAVE_NEWS_UNREACHABLE = 0,    ///< no endpoint can be reached; calls wait until their time is over
  CONCLAVE_NEWS_REACHABLE = 1,      ///< that is over
  CONCLAVE_NEWS_FILES_NOT_READ = 2, ///< changed files of TLS cannot be used: the old ones stay in force
  /// The endpoints belong to another cluster, after a restore for example. All leases are lost. Calls, waits and watches end with
  /// CONCLAVE_WRONG_CLUSTER, unless follow_restore is set.
  CONCLAVE_NEWS_REPLACED = 3,
  CONCLAVE_NEWS_LOGIN_REFUSED = 4,  ///< calls fail, and leases are lost at their deadlines, until a login succeeds again
  CONCLAVE_NEWS_WARNING = 5         ///< a callback has blocked, a registration or an item has failed, or a recipe ignores an option
} conclave_news_kind;

/// Takes news; `why` is for people and may be empty.
typedef void (*conclave_news_callback)(void* user, conclave_news_kind kind, const char* why);

/// How to reach the cluster. Files of TLS that have changed are read again for a new connection.
typedef struct conclave_client_options {
  size_t struct_size;          ///< set by CONCLAVE_CLIENT_OPTIONS
  const char* endpoints;       ///< HOST:PORT of any members, with commas between; NULL: see connection_file
  const char* name;            ///< shown beside the session and in the servers' logs
  int64_t request_timeout_ms;  ///< of calls with CONCLAVE_DEFAULT_TIMEOUT; 0: 5,000
  int64_t connect_timeout_ms;  ///< of one connection attempt; 0: 2,000
  int64_t session_ttl_ms;   ///< how long the servers remember this client's writes after it fell silent; 0: 15,000; at least 2,000
  bool without_session;     ///< a write whose answer is lost is then unknown
  bool stay;                ///< use the endpoints only; do not look for the leader
  bool tls;                 ///< speak TLS; the fields below are only used then
  const char* tls_ca_file;  ///< PEM: who signed the servers' certificates; NULL: the system's trust store
  const char* tls_cert_file;       ///< PEM: the client's own certificate, if the servers ask for one
  const char* tls_key_file;        ///< PEM: its key
  const char* tls_server_name;     ///< checked against the servers' certificates instead of the endpoint's host
  conclave_news_callback on_news;  ///< may be NULL
  void* news_user;                 ///< given to on_news
  const char* user;                ///< whose requests these are; NULL: nobody's, or the certificate's name
  const char* password;            ///< of the user
  const char* password_file;       ///< holds it instead, in one line; read for each login, so that a new one needs no restart
  /// Go on with the cluster that has replaced the known one on the same endpoints, be it restored or empty. Everything held is lost,
  /// and watches end with CONCLAVE_COMPACTED; waits and views go on by themselves.
  bool follow_restore;
  /// Prefer a member of this zone (conclaved --zone) to the leader. It serves reads and watches, and passes writes on. While no
  /// member of the zone works, any other serves. NULL or empty: no preference. Not with `stay`.
  const char* zone;
  /// A file from `conclavectl setup`, with the endpoints, the CA and the login that the fields above leave unset. Its login counts
  /// only if they have no user, password or certificate. NULL: if `endpoints` is NULL too, the file that the variable
  /// CONCLAVE_CONNECTION names, or else the endpoint 127.0.0.1:7400.
  const char* connection_file;
} conclave_client_options;

/// Defaults for conclave_client_options.
#define CONCLAVE_CLIENT_OPTIONS CONCLAVE_OPTIONS_OF(conclave_client_options)

/// Checks the options and starts connecting; does not wait for it. Errors: CONCLAVE_INVALID_ARGUMENT, CONCLAVE_IO_ERROR
/// (certificates, the password file). A login that is refused is the error of the calls that need it: CONCLAVE_UNAUTHENTICATED.
CONCLAVE_API conclave_code conclave_client_open(const conclave_client_options* options, conclave_client** client,
                                                conclave_error* error);

/// Closes the session and the connections, tells everything that waits, waits for the client's thread, and frees the client. Its
/// handles become husks that are still to be freed. Calls that still wait on one of its handles are told; none may begin meanwhile.
/// Returns CONCLAVE_WOULD_DEADLOCK, and does nothing, when called from one of its callbacks.
CONCLAVE_API conclave_code conclave_client_free(conclave_client* client);

/// The session with the cluster; 0 while none is open. It is opened with the first write. If it has ended for idleness, this call
/// opens the next one and waits for that; if it cannot, as in a callback, it returns the old id.
CONCLAVE_API conclave_lease_id conclave_client_session(const conclave_client* client);

/// A client's counters since it was opened. They include the requests that recipes make.
typedef struct conclave_stats {
  size_t struct_size;         ///< set by CONCLAVE_STATS
  uint64_t requests;          ///< that have completed
  uint64_t failures;          ///< of those, with an error
  uint64_t pending;           ///< that have not completed yet
  uint64_t retries;           ///< how often a request was sent again
  uint64_t reconnects;        ///< connections after the first one, including moves to the leader
  int64_t latency_sum_us;     ///< from submission to completion, over all completed requests
  int64_t latency_max_us;     ///< of the slowest one
  conclave_member_id member;  ///< the current member; 0 while there is no connection
  char endpoint[264];         ///< its address; empty while there is no connection
} conclave_stats;
/// To begin with.
#define CONCLAVE_STATS CONCLAVE_OPTIONS_OF(conclave_stats)
/// Reads the counters; asks no server.
CONCLAVE_API conclave_code conclave_client_stats(const conclave_client* client, conclave_stats* stats);

#ifdef __cplusplus
}
#endif

#endif
