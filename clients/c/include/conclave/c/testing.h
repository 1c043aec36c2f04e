/// @file
/// A throw-away cluster for the tests of a program.
#ifndef CONCLAVE_C_TESTING_H
#define CONCLAVE_C_TESTING_H

#include "conclave/c/base.h"

#ifdef __cplusplus
extern "C" {
#endif

/// Real members on free ports of 127.0.0.1, numbered from 0. They die with the handle or with the process. One thread at a time
/// may use it.
typedef struct conclave_test_cluster conclave_test_cluster;

/// Starts 1 to 9 members, and returns when they accept writes. `program`: the path of conclaved; NULL: the variable CONCLAVED, else
/// conclaved in PATH.
CONCLAVE_API conclave_code conclave_test_cluster_start(size_t members, const char* program, conclave_test_cluster** cluster,
                                                       conclave_error* error);
/// Kills the members and removes their data.
CONCLAVE_API void conclave_test_cluster_free(conclave_test_cluster* cluster);
/// For conclave_client_options.endpoints. Belongs to the cluster.
CONCLAVE_API const char* conclave_test_cluster_endpoints(const conclave_test_cluster* cluster);
/// Waits up to 30 s until a member that runs and is not paused leads.
CONCLAVE_API conclave_code conclave_test_cluster_leader(conclave_test_cluster* cluster, size_t* member, conclave_error* error);
/// Stops the member's process (SIGSTOP): its connections stay open and silent.
CONCLAVE_API conclave_code conclave_test_cluster_pause(conclave_test_cluster* cluster, size_t member, conclave_error* error);
/// Lets a paused member go on.
CONCLAVE_API conclave_code conclave_test_cluster_resume(conclave_test_cluster* cluster, size_t member, conclave_error* error);
/// Kills the member (SIGKILL); its data stays.
CONCLAVE_API conclave_code conclave_test_cluster_kill(conclave_test_cluster* cluster, size_t member, conclave_error* error);
/// Kills the leader, and tells which member that was.
CONCLAVE_API conclave_code conclave_test_cluster_kill_leader(conclave_test_cluster* cluster, size_t* member, conclave_error* error);
/// Starts a killed member again, and waits until it answers.
CONCLAVE_API conclave_code conclave_test_cluster_restart(conclave_test_cluster* cluster, size_t member, conclave_error* error);
/// Ends a lease now, behind its holder's back: its keys are deleted and its guards fail.
CONCLAVE_API conclave_code conclave_test_cluster_expire_lease(conclave_test_cluster* cluster, conclave_lease_id lease,
                                                              conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
