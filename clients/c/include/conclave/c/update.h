/// @file
/// Updates: read keys, compute, and write if none of them has changed.
#ifndef CONCLAVE_C_UPDATE_H
#define CONCLAVE_C_UPDATE_H

#include "conclave/c/service.h"
#include "conclave/c/txn.h"

#ifdef __cplusplus
extern "C" {
#endif

/// Computes a change. `values` has one borrowed entry for each key, NULL if it does not exist. It adds its writes to the
/// CONCLAVE_THEN branch of `changes`; none leaves everything as it is. Any code but CONCLAVE_OK ends the update with that code. It
/// is called again after each conflict, so it should have no other effect.
typedef conclave_code (*conclave_compute)(void* user, const conclave_kv* const* values, size_t count, conclave_txn* changes);

/// What an update depends on beside its keys.
typedef struct conclave_update_options {
  size_t struct_size;            ///< set by CONCLAVE_UPDATE_OPTIONS
  const conclave_guard* guards;  ///< guards_size of them: all must hold
  size_t guards_size;            ///< how many guards
} conclave_update_options;
/// Defaults for conclave_update_options.
#define CONCLAVE_UPDATE_OPTIONS CONCLAVE_OPTIONS_OF(conclave_update_options)

/// Reads 1 to 128 keys, calls `compute` on the calling thread, and writes if none of them has changed; else begins again. After
/// success the last change was applied exactly once, at `revision`. After a definite error none was; after an unknown one, once or
/// not at all.
CONCLAVE_API conclave_code conclave_update(conclave_client* client, const conclave_bytes* keys, size_t count,
                                           conclave_compute compute, void* user, const conclave_update_options* options,
                                           int64_t timeout_ms, conclave_revision* revision, conclave_error* error);
/// The same with a callback; `compute` is then a callback too, and gets the same `user`.
CONCLAVE_API conclave_code conclave_update_async(conclave_client* client, const conclave_bytes* keys, size_t count,
                                                 conclave_compute compute, const conclave_update_options* options,
                                                 int64_t timeout_ms, conclave_revision_callback done, void* user);

#ifdef __cplusplus
}
#endif

#endif
