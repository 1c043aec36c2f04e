/// @file
/// Completion queues: results and notifications for event loops and for other languages, without code on the client's thread.
///
/// Give one of the callbacks conclave_complete_... to any function, and a *tag* as its `user`. The callback only copies what it is
/// given into the tag's queue. Collect it from there with conclave_completions_take (an event loop, which polls the queue's
/// descriptor) or with conclave_tag_wait (a thread). Use one of the two ways for each tag's first completion: a second queue keeps
/// them apart.
///
/// - **Tags** are numbers: conclave_completions_first_tag and those that follow it. Nothing allocates one. A tag is *open* from the
///   call that is given it until it is abandoned. Use a new tag for each operation; notifications may share one.
/// - **The tag owns what arrives**, until a handle is claimed. conclave_tag_abandon cancels the operation and gives back whatever
///   is unclaimed or arrives later, so a caller that may be interrupted anywhere only has to abandon its tag in the end.
/// - **One at a time.** A tag has one current completion. The next one is given only after conclave_tag_wait was told that the
///   current one has been seen.
/// - **Memory is bounded.** A watch has back pressure and loses nothing. Of other notifications 1,024 wait for each tag, and one
///   list of instances. Beyond that a new one replaces the newest of its kind (`skipped`); steps of a view are merged instead.
/// - **Any order.** A queue serves any number of clients. The functions conclave_tag_... may be called with any number at any time:
///   twice, after the queue or the client was freed, and in a forked child, where the parent's queues are closed. Close the queue
///   before freeing the client, so that what is unclaimed can still be given back.
#ifndef CONCLAVE_C_COMPLETIONS_H
#define CONCLAVE_C_COMPLETIONS_H

#include "conclave/c/election.h"
#include "conclave/c/lease.h"
#include "conclave/c/partitions.h"
#include "conclave/c/queue.h"
#include "conclave/c/reboot.h"
#include "conclave/c/update.h"
#include "conclave/c/view.h"
#include "conclave/c/watch.h"

#ifdef __cplusplus
extern "C" {
#endif

/// A completion queue.
typedef struct conclave_completions conclave_completions;
/// Names an operation or a source of notifications, and its queue. Never 0.
typedef uint64_t conclave_tag;
/// How many tags a queue has. After the last one, begin again with the first.
#define CONCLAVE_TAG_COUNT INT64_C(8796093022208)

/// A tag as the `user` of a callback.
static inline void* conclave_tag_user(conclave_tag tag) {
  return (void*)(uintptr_t)tag;  // NOLINT(performance-no-int-to-ptr): it is never dereferenced
}

/// What a completion has in `object`, `value` and `revision`. Those marked as handles can be claimed.
typedef enum conclave_completion_kind CONCLAVE_ENUM {
  CONCLAVE_COMPLETION_DONE = 1,            ///< only the code
  CONCLAVE_COMPLETION_REPLY = 2,           ///< the handle conclave_reply; revision; value: conclave_reply_kvs
  CONCLAVE_COMPLETION_REVISION = 3,        ///< revision; of a reply also value: conclave_reply_count
  CONCLAVE_COMPLETION_NUMBER = 4,          ///< value: a counter's number, or a count
  CONCLAVE_COMPLETION_LEASE = 5,           ///< the handle conclave_lease
  CONCLAVE_COMPLETION_HOLD = 6,            ///< the handle conclave_hold
  CONCLAVE_COMPLETION_HOLDS = 7,           ///< an array of `value` handles conclave_hold
  CONCLAVE_COMPLETION_LINE = 8,            ///< the handle conclave_line
  CONCLAVE_COMPLETION_LEADERSHIP = 9,      ///< the handle conclave_leadership
  CONCLAVE_COMPLETION_LEADER = 10,         ///< conclave_leader; NULL: nobody leads
  CONCLAVE_COMPLETION_PUSHED = 11,         ///< conclave_pushed
  CONCLAVE_COMPLETION_ITEM = 12,           ///< the handle conclave_item
  CONCLAVE_COMPLETION_ITEMS = 13,          ///< an array of `value` handles conclave_item
  CONCLAVE_COMPLETION_GUARD = 14,          ///< conclave_guard
  CONCLAVE_COMPLETION_QUEUE_COUNTS = 15,   ///< conclave_queue_counts
  CONCLAVE_COMPLETION_QUEUE_PAGE = 16,     ///< the handle conclave_queue_page
  CONCLAVE_COMPLETION_REBOOT_SLOT = 17,    ///< the handle conclave_reboot_slot, or NULL; the machine keeps an unclaimed slot
  CONCLAVE_COMPLETION_REBOOT_STATUS = 18,  ///< the handle conclave_reboot_status
  CONCLAVE_COMPLETION_PART = 19,           ///< the handle conclave_part
  CONCLAVE_COMPLETION_LOST = 20,           ///< nothing
  CONCLAVE_COMPLETION_JEOPARDY = 21,       ///< nothing
  CONCLAVE_COMPLETION_STOP = 22,           ///< nothing: the work on a part, or of a leader, has to stop
  CONCLAVE_COMPLETION_LEASE_STATE = 23,    ///< value: conclave_lease_state
  CONCLAVE_COMPLETION_NEWS = 24,           ///< value: conclave_news_kind; message: why
  CONCLAVE_COMPLETION_REGISTRATION = 25,   ///< value: conclave_registration_state
  CONCLAVE_COMPLETION_INSTANCES = 26,      ///< conclave_instances; value: how many
  CONCLAVE_COMPLETION_VIEW_STEP = 27,      ///< conclave_view_step; revision; value: how many changes
  CONCLAVE_COMPLETION_NOTICE = 28,         ///< conclave_notice; revision; value: how many events; the code of conclave_notice_error
  CONCLAVE_COMPLETION_COMPUTE = 29,        ///< an array of `value` pointers to conclave_kv, NULL for a key that does not exist
  CONCLAVE_COMPLETION_TERM = 30            ///< the handle conclave_leadership; revision: its fencing token
} conclave_completion_kind;

/// A result or a notification. Its size never changes: 64 bytes with 64-bit pointers. What it points to belongs to the tag, and is
/// valid until the completion has been seen or the tag is abandoned.
typedef struct conclave_completion {
  conclave_tag tag;               ///< whose it is
  uint64_t index;                 ///< counts the completions of this tag, from 1
  conclave_completion_kind kind;  ///< what the other fields mean
  conclave_code code;             ///< how it ended; see conclave_code_certainty
  conclave_revision revision;     ///< as the kind says, else 0
  int64_t value;                  ///< as the kind says, else 0
  const void* object;             ///< as the kind says; NULL if the operation failed
  const char* message;            ///< of an error or of news, else NULL
  uint32_t skipped;               ///< how many notifications this one replaces
  bool last;                      ///< nothing follows for this tag
  bool closed;                    ///< it ends an ..._async and points to nothing, so the tag was closed: no need to abandon it
} conclave_completion;

/// Makes a queue. Errors: CONCLAVE_IO_ERROR if there is no descriptor left; CONCLAVE_UNSUPPORTED on a 32-bit platform, where a
/// pointer cannot carry a tag. Callbacks and blocking functions work there.
CONCLAVE_API conclave_code conclave_completions_new(conclave_completions** queue, conclave_error* error);
/// Abandons all tags, now and in future, and wakes whoever waits. The descriptor stays open and readable. May be repeated.
CONCLAVE_API void conclave_completions_close(conclave_completions* queue);
/// Closes it, closes its descriptor and ends the handle.
CONCLAVE_API void conclave_completions_free(conclave_completions* queue);
/// The first of its CONCLAVE_TAG_COUNT tags; 0 of NULL.
CONCLAVE_API conclave_tag conclave_completions_first_tag(const conclave_completions* queue);
/// A descriptor that is readable while there is something to take, and sometimes when there is not. Only poll it: do not read or
/// close it. -1 of NULL and in a forked child.
CONCLAVE_API int conclave_completions_fd(conclave_completions* queue);
/// How many tags are open.
CONCLAVE_API size_t conclave_completions_open_tags(const conclave_completions* queue);
/// Takes up to `room` completions, each once, and returns how many. If there is room left, the tag after the last is set to 0, so
/// that an interrupted caller can go through the array again. It waits up to `timeout_ms` (0, or CONCLAVE_FOREVER) for the first,
/// and returns 0 earlier when a signal handler has run. -1: the queue is closed, or an argument is NULL.
CONCLAVE_API int conclave_completions_take(conclave_completions* queue, conclave_completion* completions, int room,
                                           int64_t timeout_ms);

/// Frees the tag's completions up to the index `seen` (0: none), and gives the current one; again and again, until that is seen or
/// `closed`. Without one it waits up to `timeout_ms` (0, or CONCLAVE_FOREVER), or until a signal handler has run, and returns
/// CONCLAVE_TIMEOUT: ask again, or let conclave_completions_take give it. CONCLAVE_SHUTTING_DOWN: the tag is not open, or its last
/// completion has been seen; that says nothing of the operation, which may have been carried out. With `completion` NULL it does
/// not wait, and leaves the current one to conclave_completions_take.
CONCLAVE_API conclave_code conclave_tag_wait(conclave_tag tag, uint64_t seen, int64_t timeout_ms, conclave_completion* completion);
/// Moves a handle of the current completion into `*handle`, which makes it yours. `position`: in an array, else 0.
/// CONCLAVE_INVALID_ARGUMENT, and `*handle` is unchanged, if there is no such handle or it was claimed before.
CONCLAVE_API conclave_code conclave_tag_claim(conclave_tag tag, size_t position, void** handle);
/// Cancels the operation, as conclave_stop_raise does. Its completion still comes, and may be a success.
CONCLAVE_API void conclave_tag_cancel(conclave_tag tag);
/// Closes the tag and cancels its operation. What is unclaimed or arrives later is given back: holds are released, leases revoked,
/// items returned without counting an attempt. A handle that sends notifications to the tag is still to be freed.
CONCLAVE_API void conclave_tag_abandon(conclave_tag tag);

/// conclave_update with a tag. Each round gives CONCLAVE_COMPLETION_COMPUTE, which conclave_tag_answer answers with the changes.
/// The last completion is CONCLAVE_COMPLETION_REVISION.
CONCLAVE_API conclave_code conclave_update_begin(conclave_client* client, const conclave_bytes* keys, size_t count,
                                                 const conclave_update_options* options, int64_t timeout_ms, conclave_tag tag);
/// conclave_scan with a tag. Each page is a CONCLAVE_COMPLETION_REPLY, whose revision is that of the scan; the next page is read
/// when that has been seen. The limits in `options` and `timeout_ms` apply to each page; sorting and count_only are refused.
CONCLAVE_API conclave_code conclave_scan_begin(conclave_client* client, conclave_keys keys, const conclave_range_options* options,
                                               int64_t timeout_ms, conclave_tag tag);
/// conclave_election_run with a tag. CONCLAVE_COMPLETION_TERM says to start the work, CONCLAVE_COMPLETION_STOP to stop it, and
/// conclave_tag_answer says that it has returned; a STOP may still follow that. The last completion is CONCLAVE_COMPLETION_DONE,
/// after resigning. `stop_in_jeopardy`: STOP comes already when no renewal was acknowledged for half a TTL.
/// The loop keeps each term's leadership: freeing its handle does not resign, and resigning counts as a loss.
CONCLAVE_API conclave_code conclave_election_run_begin(conclave_election* election, conclave_bytes value, bool stop_in_jeopardy,
                                                       conclave_tag tag);
/// Answers CONCLAVE_COMPLETION_COMPUTE with the THEN branch of `changes` (NULL: none), or CONCLAVE_COMPLETION_TERM with NULL.
/// CONCLAVE_INVALID_ARGUMENT: `changes` has conditions or an ELSE branch. An answer that nothing waits for any more is ignored.
CONCLAVE_API conclave_code conclave_tag_answer(conclave_tag tag, const conclave_txn* changes);

/// Why the calling thread's last call failed that has no conclave_error, such as an ..._async. `code` is what it returned.
CONCLAVE_API void conclave_last_error(conclave_code code, conclave_error* error);
/// One of the functions ..._free.
typedef void (*conclave_free_function)(void* handle);
/// Sets `*handle` to NULL and frees what it was, in one step: a finaliser that is interrupted or repeated frees once.
CONCLAVE_API void conclave_free_and_clear(void** handle, conclave_free_function free_function);

/// A conclave_done_callback, also for on_error: CONCLAVE_COMPLETION_DONE.
CONCLAVE_API void conclave_complete_done(void* tag, const conclave_error* error);
/// A conclave_reply_callback: CONCLAVE_COMPLETION_REPLY.
CONCLAVE_API void conclave_complete_reply(void* tag, const conclave_error* error, const conclave_reply* reply);
/// A conclave_reply_callback that keeps no reply, for plain writes: CONCLAVE_COMPLETION_REVISION.
CONCLAVE_API void conclave_complete_reply_revision(void* tag, const conclave_error* error, const conclave_reply* reply);
/// A conclave_revision_callback: CONCLAVE_COMPLETION_REVISION.
CONCLAVE_API void conclave_complete_revision(void* tag, const conclave_error* error, conclave_revision revision);
/// A conclave_counter_callback: CONCLAVE_COMPLETION_NUMBER.
CONCLAVE_API void conclave_complete_counter(void* tag, const conclave_error* error, int64_t value);
/// A conclave_count_callback: CONCLAVE_COMPLETION_NUMBER.
CONCLAVE_API void conclave_complete_count(void* tag, const conclave_error* error, uint64_t count);
/// A conclave_lease_open_callback: CONCLAVE_COMPLETION_LEASE.
CONCLAVE_API void conclave_complete_lease(void* tag, const conclave_error* error, conclave_lease* lease);
/// A conclave_hold_taken_callback: CONCLAVE_COMPLETION_HOLD.
CONCLAVE_API void conclave_complete_hold(void* tag, const conclave_error* error, conclave_hold* hold);
/// A conclave_holds_callback: CONCLAVE_COMPLETION_HOLDS.
CONCLAVE_API void conclave_complete_holds(void* tag, const conclave_error* error, conclave_hold* const* holds, size_t count);
/// A conclave_line_callback: CONCLAVE_COMPLETION_LINE.
CONCLAVE_API void conclave_complete_line(void* tag, const conclave_error* error, conclave_line* line);
/// A conclave_leadership_callback: CONCLAVE_COMPLETION_LEADERSHIP.
CONCLAVE_API void conclave_complete_leadership(void* tag, const conclave_error* error, conclave_leadership* leadership);
/// A conclave_leader_callback, also for observations: CONCLAVE_COMPLETION_LEADER.
CONCLAVE_API void conclave_complete_leader(void* tag, const conclave_error* error, const conclave_leader* leader);
/// A conclave_pushed_callback: CONCLAVE_COMPLETION_PUSHED.
CONCLAVE_API void conclave_complete_pushed(void* tag, const conclave_error* error, const conclave_pushed* pushed);
/// A conclave_item_callback: CONCLAVE_COMPLETION_ITEM.
CONCLAVE_API void conclave_complete_item(void* tag, const conclave_error* error, conclave_item* item);
/// A conclave_items_callback: CONCLAVE_COMPLETION_ITEMS.
CONCLAVE_API void conclave_complete_items(void* tag, const conclave_error* error, conclave_item* const* items, size_t count);
/// A conclave_guard_callback: CONCLAVE_COMPLETION_GUARD.
CONCLAVE_API void conclave_complete_guard(void* tag, const conclave_error* error, const conclave_guard* guard);
/// A conclave_queue_counts_callback: CONCLAVE_COMPLETION_QUEUE_COUNTS.
CONCLAVE_API void conclave_complete_queue_counts(void* tag, const conclave_error* error, const conclave_queue_counts* counts);
/// A conclave_queue_page_callback: CONCLAVE_COMPLETION_QUEUE_PAGE.
CONCLAVE_API void conclave_complete_queue_page(void* tag, const conclave_error* error, conclave_queue_page* page);
/// A conclave_reboot_slot_callback: CONCLAVE_COMPLETION_REBOOT_SLOT.
CONCLAVE_API void conclave_complete_reboot_slot(void* tag, const conclave_error* error, conclave_reboot_slot* slot);
/// A conclave_reboot_status_callback: CONCLAVE_COMPLETION_REBOOT_STATUS.
CONCLAVE_API void conclave_complete_reboot_status(void* tag, const conclave_error* error, conclave_reboot_status* status);
/// A conclave_part_callback: CONCLAVE_COMPLETION_PART.
CONCLAVE_API void conclave_complete_part(void* tag, const conclave_error* error, conclave_part* part);
/// A conclave_hold_callback for ..._on_lost: CONCLAVE_COMPLETION_LOST.
CONCLAVE_API void conclave_complete_lost(void* tag);
/// A conclave_hold_callback for ..._on_jeopardy: CONCLAVE_COMPLETION_JEOPARDY.
CONCLAVE_API void conclave_complete_jeopardy(void* tag);
/// A conclave_hold_callback for conclave_part_on_stop: CONCLAVE_COMPLETION_STOP.
CONCLAVE_API void conclave_complete_stop(void* tag);
/// A conclave_lease_callback: CONCLAVE_COMPLETION_LEASE_STATE.
CONCLAVE_API void conclave_complete_lease_state(void* tag, conclave_lease_state state);
/// A conclave_news_callback: CONCLAVE_COMPLETION_NEWS.
CONCLAVE_API void conclave_complete_news(void* tag, conclave_news_kind kind, const char* why);
/// A conclave_registration_callback: CONCLAVE_COMPLETION_REGISTRATION.
CONCLAVE_API void conclave_complete_registration(void* tag, conclave_registration_state state);
/// A conclave_instances_callback: CONCLAVE_COMPLETION_INSTANCES.
CONCLAVE_API void conclave_complete_instances(void* tag, const conclave_instances* instances);
/// A conclave_view_callback: CONCLAVE_COMPLETION_VIEW_STEP.
CONCLAVE_API void conclave_complete_view_step(void* tag, const conclave_view_step* step);
/// A conclave_watch_callback, with a tag that nothing else uses: CONCLAVE_COMPLETION_NOTICE. When the watch is cancelled or its
/// client is freed, the last notice has the code CONCLAVE_SHUTTING_DOWN.
CONCLAVE_API void conclave_complete_notice(void* tag, const conclave_notice* notice);

#ifdef __cplusplus
}
#endif

#endif
