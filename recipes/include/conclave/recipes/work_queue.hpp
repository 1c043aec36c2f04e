#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client/types.hpp"
#include "conclave/recipes/acquired.hpp"
#include "conclave/recipes/wait.hpp"

namespace conclave {
class Client;
}
namespace conclave::recipes {

/// Who pushes and takes.
struct WorkQueueOptions {
  std::chrono::milliseconds ttl{10'000};  ///< 2 s at least: how long others wait for the items of a process that died
  std::string owner{};                    ///< shown to others; empty: HOST:PID
};

/// What an item has beside its body.
struct PushOptions {
  /// The item's identity: pushing another while one with the same id is in the queue, even taken or dead, does nothing. Up to 128
  /// bytes without slashes. Empty: one is made up.
  std::string id{};
  unsigned priority = 0;           ///< 0 to 99; the greater comes first
  std::uint64_t attempts_max = 5;  ///< when it came back so often it is dead
  /// Not handed out before, by the servers' clock. What is less than 2 s becomes 2 s; a day at most. A delay takes a
  /// lease, which counts against a quota of leases until it ends; the items of one batch with the same delay share one.
  std::chrono::milliseconds delay{0};
};
/// One item of a batch.
struct NewItem {
  std::string body;
  PushOptions options{};
};
/// What came of a push.
struct Pushed {
  std::string id;
  bool is_new = true;  ///< false: an item with this id is in the queue already; nothing was done
};

/// A push as an operation of WorkItem::acknowledge() or of a transaction, so that it happens in the same write. In a transaction
/// its result is a TxnResult, whose `succeeded` is false if the queue had the id. It cannot have a delay.
[[nodiscard]] Result<Op> push_op(const std::string& queue, std::string body, PushOptions options = {});

/// How long an item is held.
struct TakeOptions {
  /// For how long the item is held unless WorkItem::extend() is called; zero: as long as this process lives. A worker that hangs
  /// while its process goes on loses the item then.
  std::chrono::milliseconds hold_for{0};
};

/// An item that was handed out to this program and to nobody else. Destroying it gives it back, without waiting; that counts as an
/// attempt, unlike release().
///
/// Whether it is still held is judged by this machine's clock alone, as with a Hold. A process that is stopped learns late: put
/// guard() into every write that the work makes, or make them with acknowledge(), and the server refuses them once another may have
/// the item.
///
/// Move-only; different threads may call the const functions at the same time.
class WorkItem {
 public:
  WorkItem();
  WorkItem(WorkItem&&) noexcept;
  WorkItem& operator=(WorkItem&&) noexcept;
  ~WorkItem();

  /// Its identity in the queue.
  [[nodiscard]] const std::string& id() const;
  /// What was pushed.
  [[nodiscard]] const std::string& body() const;
  /// As it was pushed.
  [[nodiscard]] unsigned priority() const;
  [[nodiscard]] std::uint64_t attempt() const;  ///< from one on
  /// After how many it is dead.
  [[nodiscard]] std::uint64_t attempts_max() const;
  [[nodiscard]] std::chrono::system_clock::time_point pushed_at() const;  ///< by the clock of who pushed it
  /// Who pushed it.
  [[nodiscard]] const std::string& pushed_by() const;

  /// Judged by the local clock.
  [[nodiscard]] bool is_held() const;
  /// For how long it is held for certain if nothing more is heard from the servers; zero once it is lost.
  [[nodiscard]] std::chrono::milliseconds certain_for() const;
  /// For any request: it is refused with Errc::fenced once this is not held any more.
  [[nodiscard]] const Guard& guard() const;
  /// Called once, on the client's thread, when the item is lost or its time is over (at once if it is already); not after it was
  /// settled, nor after the destructor, which waits for a handler that is being called, unless it runs within it.
  void on_lost(std::function<void()> handler);
  /// As Hold::stop_token; also requested once the item is settled.
  [[nodiscard]] std::stop_token stop_token() const;
  /// As Hold::wait_lost.
  Result<void> wait_lost(Wait wait = {});
  void wait_lost(std::function<void(Result<void>)> done, Wait wait = {});
  /// It is held for `span` from now on. Costs nothing: while the process lives its lease is kept, and it is this process that gives
  /// the item back in time. In the worker loop this takes the place of `item_timeout`.
  void extend(std::chrono::milliseconds span);

  /// The item is done, and `with` happens in the same write: all of it, once, or nothing. It may have puts, deletions, pushes
  /// (push_op()) and conditions, as in `Txn().when(...).then(...)`. Only a Txn that also writes `otherwise` is a choice instead.
  ///
  /// From then on the item leaves only with these writes: a later call with an empty `with`, a batch and the worker loop all use
  /// them, and a call with other writes replaces them.
  ///
  /// Errors: condition_failed, after which the item is still held; fenced: it is another's, and nothing happened. After an unknown
  /// outcome, call it again with the same `with`. The repeat succeeds if either call took effect. It stays unknown while the cluster
  /// cannot be asked, and for good if the history since the take has been compacted.
  Result<void> acknowledge(std::vector<Op> with = {}, Wait wait = {std::chrono::seconds(5), {}});
  void acknowledge(std::function<void(Result<void>)> done, std::vector<Op> with = {}, Wait wait = {std::chrono::seconds(5), {}});
  /// After acknowledge() has succeeded: what came of its pushes, in their order.
  [[nodiscard]] std::vector<Pushed> pushes() const;
  /// The item comes back, after `delay` if that is not zero (by the servers' clock; less than 2 s becomes 2 s); it is dead if this
  /// was its last attempt. One write, with a delay two. `why` is kept with it. It is not held from the call on; after an error it
  /// comes back in the background.
  Result<void> reject(std::string why = {}, std::chrono::milliseconds delay = {}, Wait wait = {std::chrono::seconds(5), {}});
  void reject(std::function<void(Result<void>)> done, std::string why = {}, std::chrono::milliseconds delay = {},
              Wait wait = {std::chrono::seconds(5), {}});
  /// The item comes back at once, at its place, and this attempt does not count: for a worker that shuts down. One write. It is not
  /// held from the call on; after an error it is released in the background.
  Result<void> release(Wait wait = {std::chrono::seconds(5), {}});
  void release(std::function<void(Result<void>)> done, Wait wait = {std::chrono::seconds(5), {}});
  /// Lets go of the item without giving it back: it stays out for `ttl` (2 s to a day, by the servers' clock), whatever becomes of
  /// this program, and comes back then unless its lease is renewed. Two writes. Whoever has the guard that this gives disposes of
  /// the item by WorkQueue::acknowledge or reject, in any program. After an error that is unknown it is given back.
  Result<Guard> detach(std::chrono::milliseconds ttl, Wait wait = {std::chrono::seconds(5), {}});
  void detach(std::function<void(Result<Guard>)> done, std::chrono::milliseconds ttl, Wait wait = {std::chrono::seconds(5), {}});

 private:
  friend struct WorkItemAccess;
  struct State;
  explicit WorkItem(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

/// Releases items that were taken for a caller who no longer wants them. The awaitable forms and the C library call it.
void give_back_unseen(WorkItem& item);
void give_back_unseen(std::vector<WorkItem>& items);
/// The first step of WorkItem::acknowledge(), for a caller that may refuse the call itself. The C library calls it.
void require_writes(WorkItem& item, std::vector<Op> writes);

/// Which items WorkQueue::purge() deletes.
enum class Purge : std::uint8_t {
  waiting,  ///< ready, delayed and returning ones
  dead,
};

enum class ItemState : std::uint8_t {
  ready,
  taken,
  delayed,
  returning,  ///< its taker was lost or its delay is over; a consumer puts it back
  dead,
};
/// An item as it stands in the queue.
struct QueuedItem {
  std::string id;
  ItemState state = ItemState::ready;
  unsigned priority = 0;
  std::uint64_t attempts = 0;
  std::uint64_t attempts_max = 0;
  std::chrono::system_clock::time_point pushed_at;
  std::string pushed_by;
  std::string taken_by;
  std::string error;  ///< why it came back the last time, or is dead
};
/// Some items of one state, in their order.
struct QueuePage {
  std::vector<QueuedItem> items;
  std::string next;  ///< what to pass for the next page; empty: there is none
};
/// How many items there are of each state.
struct QueueCounts {
  std::uint64_t ready = 0, delayed = 0, taken = 0, returning = 0, dead = 0;
  std::optional<QueuedItem> first;  ///< who is next; its pushed_at tells how far behind the consumers are
};

/// How WorkQueue::run() works.
struct WorkerOptions {
  std::stop_token stop{};                           ///< ends the loop: it takes no further item
  unsigned concurrency = 1;                         ///< so many items at once, each on a thread; the calling one is among them
  std::chrono::milliseconds retry_delay{10'000};    ///< until an item whose handler failed comes back; a day at most
  std::chrono::milliseconds item_timeout{0};        ///< then an item is rejected and its handler is told to stop; zero: no limit
  std::chrono::milliseconds stop_timeout{20'000};   ///< how long items may still take after `stop`; then they are released
};

/// A queue of work that many programs push to and take from.
///
///     conclave::recipes::WorkQueue queue(client, "mails");
///     if (auto pushed = queue.push("to: ann", {.id = "mail-17"}); !pushed) return pushed.error();
///     auto item = queue.take();
///     if (!item) return item.error();
///     auto settled = send(item->body()) ? item->acknowledge() : item->reject("no route", 30s);
///
/// - **Safety.** An item that was pushed is in the queue until it is acknowledged, or discarded once it is dead. At any moment at
///   most one taker's guard is accepted for it. It is handed out again when its taker gave it back or was lost (at-least-once);
///   what is written under its guard, or in the acknowledgement, happens once.
/// - **Fencing token.** WorkItem::guard().create_revision, of the claim on the item: grows from taker to taker.
/// - **Fairness, order.** By priority, then in the order in which pushes reached the servers. An item that comes back keeps its
///   place. Consumers that take at the same moment may take from the first 16 of a priority out of order; a greater priority
///   always goes first. Consumers that wait are served in the order in which they came.
/// - **Unknown outcome.** Of push: the error is unknown; push again with the same id. Of take: there is none; what a lost answer
///   left behind is given back in the background. Of acknowledge: see there.
/// - **Lost lease.** The items are not held any more; WorkItem::on_lost tells at the local deadline. Once the lease ended at the
///   servers they come back by themselves as long as any consumer of the queue is there, and else with the next take.
/// - **Cancellation.** A take that is called off or times out leaves nothing behind: an item that it claimed meanwhile goes back
///   with its attempts as they were. Closing the client waits for that, and for releases. Only a client that cannot reach the
///   cluster until it ends, or until another consumer has the item, leaves the attempt counted, as a crash does.
/// - **Waiting.** Consumers that find nothing queue up; the first of them alone is told of new items. Each of the next 31 reads
///   every 1 to 4 s and takes an item that has been ready for 200 ms, so a dead consumer delays no item for its TTL.
/// - **Cost.** push(): one write, with a delay two. take(): one read and one write; one more of each if it has to wait; a few if
///   consumers grasp for the same item. acknowledge(): one write. reject(): one write, with a delay two. extend(): none. counts():
///   one read. One of the consumers watches what is held and puts back what lost its taker: one write for each. A first take
///   or a try that finds such items lists what is held and puts them back itself.
///
/// All functions may be called from any thread, the blocking ones not from callbacks of the client. The object may go while its
/// items are held; it takes part in the care for the queue from its first take() on until it goes.
class WorkQueue {
 public:
  WorkQueue(Client& client, std::string name, WorkQueueOptions options = {});
  WorkQueue(WorkQueue&&) noexcept;
  WorkQueue& operator=(WorkQueue&&) noexcept;
  ~WorkQueue();

  /// Adds an item.
  Result<Pushed> push(std::string body, PushOptions options = {}, Wait wait = {std::chrono::seconds(5), {}});
  void push(std::string body, PushOptions options, std::function<void(Result<Pushed>)> done,
            Wait wait = {std::chrono::seconds(5), {}});

  /// Adds items in their order, up to 64 with one write, and returns what came of each. It is not atomic: after an unknown outcome
  /// the first items may be in the queue, so give them ids and push the batch again.
  Result<std::vector<Pushed>> push_batch(std::vector<NewItem> items, Wait wait = {std::chrono::seconds(30), {}});
  void push_batch(std::vector<NewItem> items, std::function<void(Result<std::vector<Pushed>>)> done,
                  Wait wait = {std::chrono::seconds(30), {}});

  /// Works on one item, and returns soon after `stop` is requested. That happens when the item is lost, and at the timeouts of
  /// WorkerOptions. It may settle the item itself, for example to store a result with WorkItem::acknowledge().
  using Handler = std::function<Result<void>(std::stop_token stop, WorkItem& item)>;
  /// The worker loop: takes items and calls `handler` for each. It acknowledges an item if the handler succeeds. If the handler fails
  /// or throws, or the acknowledgement is refused, it rejects the item with the retry delay, and ClientOptions::on_news gets a
  /// warning. Neither an outage nor a full cluster ends the loop. It succeeds after `options.stop`, once the handlers have returned.
  /// Errors: refusals of a take, such as permission_denied and wrong_cluster.
  Result<void> run(const Handler& handler, const WorkerOptions& options = {});

  /// Waits for an item.
  Acquired<WorkItem> take(TakeOptions options = {}, Wait wait = {});
  void take(TakeOptions options, std::function<void(Acquired<WorkItem>)> done, Wait wait = {});
  /// Waits for an item, and takes with it those that are ready next: 1 to `count` in all, at most 10,000. Each 60 cost two reads
  /// and one write. The items are independent of each other. One whose last taker was lost comes alone, in case it was the cause.
  Acquired<std::vector<WorkItem>> take_batch(std::size_t count, TakeOptions options = {}, Wait wait = {});
  void take_batch(std::size_t count, TakeOptions options, std::function<void(Acquired<std::vector<WorkItem>>)> done, Wait wait = {});
  /// Acknowledges the items, 42 with one write, and returns the ids of those that were not held any more and so will be handed out
  /// again. After an error pass the same items again, as with WorkItem::acknowledge().
  Result<std::vector<std::string>> acknowledge_batch(std::vector<WorkItem*> items, Wait wait = {std::chrono::seconds(30), {}});
  Result<std::vector<std::string>> acknowledge_batch(std::vector<WorkItem>& items, Wait wait = {std::chrono::seconds(30), {}});
  void acknowledge_batch(std::vector<WorkItem*> items, std::function<void(Result<std::vector<std::string>>)> done,
                         Wait wait = {std::chrono::seconds(30), {}});
  /// Fails with `busy` if no item is ready or due.
  Acquired<WorkItem> try_take(TakeOptions options = {}, Wait wait = {std::chrono::seconds(5), {}});
  void try_take(TakeOptions options, std::function<void(Acquired<WorkItem>)> done,
                Wait wait = {std::chrono::seconds(5), {}});

  /// Of a detached item, by its guard: as the functions of WorkItem. It also succeeds if the item was acknowledged with this guard
  /// before. invalid_argument: the guard is of no item of this queue.
  Result<void> acknowledge(Guard detached, Wait wait = {std::chrono::seconds(5), {}});
  void acknowledge(std::function<void(Result<void>)> done, Guard detached, Wait wait = {std::chrono::seconds(5), {}});
  /// Of a detached item, by its guard: it comes back, as with WorkItem::reject. It also succeeds, and changes nothing, if the
  /// item was rejected or released with this guard before.
  Result<void> reject(Guard detached, std::string why = {}, std::chrono::milliseconds delay = {},
                      Wait wait = {std::chrono::seconds(5), {}});
  void reject(std::function<void(Result<void>)> done, Guard detached, std::string why = {}, std::chrono::milliseconds delay = {},
              Wait wait = {std::chrono::seconds(5), {}});
  /// Of a detached item, by its guard: as WorkItem::release.
  Result<void> release(Guard detached, Wait wait = {std::chrono::seconds(5), {}});
  void release(std::function<void(Result<void>)> done, Guard detached, Wait wait = {std::chrono::seconds(5), {}});

  /// One read, whose cost does not grow with the queue.
  Result<QueueCounts> counts(Wait wait = {std::chrono::seconds(5), {}});
  void counts(std::function<void(Result<QueueCounts>)> done, Wait wait = {std::chrono::seconds(5), {}});
  /// One page of at most 60 items of one state, in their order; of taken, delayed and returning ones together. `from`: the page
  /// before's `next`.
  Result<QueuePage> list(ItemState state, std::string from = {}, Wait wait = {std::chrono::seconds(5), {}});
  void list(std::function<void(Result<QueuePage>)> done, ItemState state, std::string from = {},
            Wait wait = {std::chrono::seconds(5), {}});
  /// Deletes the items of one kind that were pushed before the call, and returns how many; those that are taken stay. Each 30 cost
  /// one read and one write. After an error some may be gone.
  Result<std::uint64_t> purge(Purge which = Purge::waiting, Wait wait = {});
  void purge(Purge which, std::function<void(Result<std::uint64_t>)> done, Wait wait = {});
  /// A dead item waits again, with no attempt counted. False: no item with this id is dead, as after a first call that took effect.
  Result<bool> revive(std::string id, Wait wait = {});
  void revive(std::function<void(Result<bool>)> done, std::string id, Wait wait = {});
  /// A dead item is forgotten. False: as for revive().
  Result<bool> discard(std::string id, Wait wait = {});
  void discard(std::function<void(Result<bool>)> done, std::string id, Wait wait = {});

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace conclave::recipes
