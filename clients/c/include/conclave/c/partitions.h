/// @file
/// Partitions: named parts that the live members of a group share evenly.
#ifndef CONCLAVE_C_PARTITIONS_H
#define CONCLAVE_C_PARTITIONS_H

#include "conclave/c/hold.h"

#ifdef __cplusplus
extern "C" {
#endif

/// One member of a group. At any moment at most one owner's guard is accepted for a part, and a part is given up before another
/// member takes it. A member that joins or leaves moves only the parts that it gets or had.
typedef struct conclave_partitions conclave_partitions;
/// A part that this member owns. Work on it until its stop is raised, and then free it: only then does the next owner get it. After
/// the release timeout it is taken away.
typedef struct conclave_part conclave_part;
/// How the wait for a part ended; the part is yours, and NULL if it failed.
typedef void (*conclave_part_callback)(void* user, const conclave_error* error, conclave_part* part);

/// Makes a member; asks nobody. All members must have the same 1 to 8,192 `parts`, in any order.
CONCLAVE_API conclave_code conclave_partitions_new(conclave_client* client, const char* name, const char* const* parts,
                                                   size_t count, const conclave_lock_options* options,
                                                   conclave_partitions** partitions, conclave_error* error);
/// The same with two more options. `release_timeout_ms`: how long a part may be kept after its stop was raised; 0: 10 s.
/// `member_id`, or NULL: a name that the member keeps across restarts, so that it replaces its predecessor at once.
CONCLAVE_API conclave_code conclave_partitions_new_member(conclave_client* client, const char* name, const char* const* parts,
                                                          size_t count, const conclave_lock_options* options, const char* member_id,
                                                          int64_t release_timeout_ms, conclave_partitions** partitions,
                                                          conclave_error* error);
/// Begins to leave the group, calls off what waits with it, and ends the handle. Its parts are still to be freed.
CONCLAVE_API void conclave_partitions_free(conclave_partitions* partitions);
/// Waits until this member gets one more part. The first call joins the group; keep calling it.
CONCLAVE_API conclave_code conclave_partitions_next(conclave_partitions* partitions, int64_t timeout_ms, conclave_stop* stop,
                                                    conclave_part** part, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_partitions_next_async(conclave_partitions* partitions, int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_part_callback done, void* user);
/// Leaves the group for good: raises the stop of all parts, and waits until they are freed or taken away.
CONCLAVE_API conclave_code conclave_partitions_leave(conclave_partitions* partitions, int64_t timeout_ms, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_partitions_leave_async(conclave_partitions* partitions, int64_t timeout_ms,
                                                           conclave_done_callback done, void* user);

/// The part's name. Belongs to the part, as do its guard and its stop.
CONCLAVE_API const char* conclave_part_name(const conclave_part* part);
/// For any request: it is refused with CONCLAVE_FENCED once this member does not own the part any more; NULL of NULL.
CONCLAVE_API const conclave_guard* conclave_part_guard(const conclave_part* part);
/// Whether it is owned, judged by the local clock.
CONCLAVE_API bool conclave_part_is_held(const conclave_part* part);
/// Raised when the part is to move to another member, or is lost; NULL of NULL.
CONCLAVE_API conclave_stop* conclave_part_stop(conclave_part* part);
/// Told once when its stop is raised (also if it is already).
CONCLAVE_API conclave_code conclave_part_on_stop(conclave_part* part, conclave_hold_callback on_stop, void* user);
/// Gives it up, without waiting, and ends the handle.
CONCLAVE_API void conclave_part_free(conclave_part* part);

#ifdef __cplusplus
}
#endif

#endif
