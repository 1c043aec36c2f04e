#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/recipes/mutex.hpp"

namespace conclave::recipes {

/// Several mutexes at once: all of them or none.
///
///     conclave::recipes::MultiLock both(client, {"accounts/ann", "accounts/bob"});
///     auto locks = both.lock({.timeout = 10s});
///     if (!locks) return locks.error();
///     auto moved = client.txn(transfer, {.guards = {(*locks)[0].guard(), (*locks)[1].guard()}});
///
/// They are the same locks as those of Mutex with these names, and each Hold promises what Mutex says.
///
/// - **No deadlock.** One write joins all their queues, so callers are served in one order in all of them, however they list the
///   names. That does not cover a program that waits for more locks while it holds some.
/// - **Fairness.** Order of arrival. While it waits for one lock, later callers wait for it at the others.
/// - **Cancellation, lost lease, unknown outcome.** As with Mutex; a wait that fails leaves none of the locks held.
/// - **Dead waiters.** As with Mutex, but one that dies holds the locks whose turn it had reached until its lease expires.
/// - **Cost.** One write; if it has to wait, one notice for each busy lock and one read. One write to release each.
/// - **Limits.** 64 names. One request carries at most 16 guards.
class MultiLock {
 public:
  MultiLock(Client& client, std::vector<std::string> names, MutexOptions options = {});
  MultiLock(MultiLock&&) noexcept;
  MultiLock& operator=(MultiLock&&) noexcept;
  ~MultiLock();

  /// Waits until all are held. The holds are in the order of the names. With a timeout of zero it takes them only if all are free.
  Acquired<std::vector<Hold>> lock(Wait wait = {});
  void lock(std::function<void(Acquired<std::vector<Hold>>)> done, Wait wait = {});

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace conclave::recipes
