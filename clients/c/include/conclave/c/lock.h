/// @file
/// Locks: one program at a time, or many readers or one writer, across machines.
#ifndef CONCLAVE_C_LOCK_H
#define CONCLAVE_C_LOCK_H

#include "conclave/c/hold.h"

#ifdef __cplusplus
extern "C" {
#endif

/// A lock that one program at a time has. First come, first served; a release wakes only the next in line. One write to take it, one
/// to give it back. At any moment at most one holder's guard is accepted by the servers.
typedef struct conclave_mutex conclave_mutex;

/// Makes a mutex; asks nobody.
CONCLAVE_API conclave_code conclave_mutex_new(conclave_client* client, const char* name, const conclave_lock_options* options,
                                              conclave_mutex** mutex, conclave_error* error);
/// Ends it, and calls off what waits with it. Its holds stay.
CONCLAVE_API void conclave_mutex_free(conclave_mutex* mutex);
/// Waits until it is held.
CONCLAVE_API conclave_code conclave_mutex_lock(conclave_mutex* mutex, int64_t timeout_ms, conclave_stop* stop, conclave_hold** hold,
                                               conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_mutex_lock_async(conclave_mutex* mutex, int64_t timeout_ms, conclave_stop* stop,
                                                     conclave_hold_taken_callback done, void* user);
/// Takes it if nobody holds it or waits for it, else CONCLAVE_HELD.
CONCLAVE_API conclave_code conclave_mutex_try_lock(conclave_mutex* mutex, int64_t timeout_ms, conclave_hold** hold,
                                                   conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_mutex_try_lock_async(conclave_mutex* mutex, int64_t timeout_ms,
                                                         conclave_hold_taken_callback done, void* user);
/// Who holds it and who waits for it.
CONCLAVE_API conclave_code conclave_mutex_line(conclave_mutex* mutex, int64_t timeout_ms, conclave_line** line,
                                               conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_mutex_line_async(conclave_mutex* mutex, int64_t timeout_ms, conclave_line_callback done,
                                                     void* user);

/// How a conclave_rw_lock is taken.
typedef enum conclave_rw_mode CONCLAVE_ENUM {
  CONCLAVE_RW_READ = 0,  ///< with other readers
  CONCLAVE_RW_WRITE = 1  ///< alone
} conclave_rw_mode;

/// A lock that many readers or one writer have. First come, first served: a reader that comes after a waiting writer waits for it.
typedef struct conclave_rw_lock conclave_rw_lock;

/// Makes a read-write lock; asks nobody.
CONCLAVE_API conclave_code conclave_rw_lock_new(conclave_client* client, const char* name, const conclave_lock_options* options,
                                                conclave_rw_lock** lock, conclave_error* error);
/// Ends it, and calls off what waits with it. Its holds stay.
CONCLAVE_API void conclave_rw_lock_free(conclave_rw_lock* lock);
/// Waits until it is held.
CONCLAVE_API conclave_code conclave_rw_lock_take(conclave_rw_lock* lock, conclave_rw_mode mode, int64_t timeout_ms,
                                                 conclave_stop* stop, conclave_hold** hold, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_rw_lock_take_async(conclave_rw_lock* lock, conclave_rw_mode mode, int64_t timeout_ms,
                                                       conclave_stop* stop, conclave_hold_taken_callback done, void* user);
/// Takes it if that needs no waiting, else CONCLAVE_HELD.
CONCLAVE_API conclave_code conclave_rw_lock_try_take(conclave_rw_lock* lock, conclave_rw_mode mode, int64_t timeout_ms,
                                                     conclave_hold** hold, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_rw_lock_try_take_async(conclave_rw_lock* lock, conclave_rw_mode mode, int64_t timeout_ms,
                                                           conclave_hold_taken_callback done, void* user);
/// Who holds it and who waits for it.
CONCLAVE_API conclave_code conclave_rw_lock_line(conclave_rw_lock* lock, int64_t timeout_ms, conclave_line** line,
                                                 conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_rw_lock_line_async(conclave_rw_lock* lock, int64_t timeout_ms, conclave_line_callback done,
                                                       void* user);

/// Several mutexes at once: all of them or none, without deadlock however the callers order the names. They are the same locks as
/// those of conclave_mutex.
typedef struct conclave_multi_lock conclave_multi_lock;
/// How the wait ended. The array is borrowed and the holds are yours; `count` is 0 if it failed.
typedef void (*conclave_holds_callback)(void* user, const conclave_error* error, conclave_hold* const* holds, size_t count);

/// Makes one of 1 to 64 different names; asks nobody.
CONCLAVE_API conclave_code conclave_multi_lock_new(conclave_client* client, const char* const* names, size_t count,
                                                   const conclave_lock_options* options, conclave_multi_lock** lock,
                                                   conclave_error* error);
/// Ends it, and calls off what waits with it. Its holds stay.
CONCLAVE_API void conclave_multi_lock_free(conclave_multi_lock* lock);
/// Waits until all are held. `holds` has room for one hold for each name, and gets them in that order.
CONCLAVE_API conclave_code conclave_multi_lock_take(conclave_multi_lock* lock, int64_t timeout_ms, conclave_stop* stop,
                                                    conclave_hold** holds, conclave_error* error);
/// The same with a callback.
CONCLAVE_API conclave_code conclave_multi_lock_take_async(conclave_multi_lock* lock, int64_t timeout_ms, conclave_stop* stop,
                                                          conclave_holds_callback done, void* user);

#ifdef __cplusplus
}
#endif

#endif
