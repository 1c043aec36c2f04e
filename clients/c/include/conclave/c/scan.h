/// @file
/// Scans: any number of keys in key order, all at one revision.
#ifndef CONCLAVE_C_SCAN_H
#define CONCLAVE_C_SCAN_H

#include "conclave/c/kv.h"

#ifdef __cplusplus
extern "C" {
#endif

/// Is given one key after the other, which is borrowed. It returns false to end the scan early.
typedef bool (*conclave_scan_callback)(void* user, const conclave_kv* kv);

/// Calls `each` on the calling thread for every key, and holds one page in memory. `timeout_ms` applies to each page. Errors: those
/// of conclave_range, also after some keys were given; CONCLAVE_COMPACTED if the scan outlasts the history.
CONCLAVE_API conclave_code conclave_scan(conclave_client* client, conclave_keys keys, bool keys_only, conclave_scan_callback each,
                                         void* user, int64_t timeout_ms, conclave_revision* revision, conclave_error* error);

#ifdef __cplusplus
}
#endif

#endif
