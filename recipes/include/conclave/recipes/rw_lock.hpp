#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/recipes/hold.hpp"

namespace conclave::recipes {

/// Who takes the lock, and how long others wait for it.
struct RwLockOptions {
  std::chrono::milliseconds ttl{10'000};  ///< 2 s at least: how long others wait when this process dies
  std::string owner{};                    ///< shown to others; empty: HOST:PID
  std::string note{};                     ///< shown to others
};

/// A lock that many readers or one writer have.
///
/// - **Safety.** At any moment the guards of one writer or of readers only are accepted by the server; by local clocks as with
///   Mutex.
/// - **Fencing token.** A writer's is greater than that of everybody who had the lock before it; a reader's is greater than that
///   of every writer before.
/// - **Unknown outcome, lost lease, cancellation, dead waiters.** As with Mutex.
/// - **Fairness.** Order of arrival: a reader that comes after a waiting writer waits for it, so writers are not starved. A reader
///   is woken when the last writer before it goes, a writer when it is the oldest.
/// - **Cost.** As with Mutex: one write to take, one to give back, and one notice for who has to wait. holders(): one read.
class RwLock {
 public:
  RwLock(Client& client, std::string name, RwLockOptions options = {});
  RwLock(RwLock&&) noexcept;
  RwLock& operator=(RwLock&&) noexcept;
  ~RwLock();

  /// As the writer.
  /// Keep the result in a variable: a temporary Hold is released at once, also in `if (rw.lock())`.
  [[nodiscard]] Result<Hold> lock(Wait wait = {});
  void lock(std::function<void(Result<Hold>)> done, Wait wait = {});
  /// Beware: `if (auto lock = rw.try_lock())` is true also when another has the lock, because the Result then has an
  /// empty optional. Prefer `lock({.timeout = 0ms})`, which is false then.
  /// As the writer. The optional is empty if somebody holds the lock or waits for it.
  [[nodiscard]] Result<std::optional<Hold>> try_lock(Wait wait = {std::chrono::seconds(5), {}});
  void try_lock(std::function<void(Result<std::optional<Hold>>)> done, Wait wait = {std::chrono::seconds(5), {}});
  /// As a reader. Keep the result, as with lock().
  [[nodiscard]] Result<Hold> lock_shared(Wait wait = {});
  void lock_shared(std::function<void(Result<Hold>)> done, Wait wait = {});
  /// Beware: `if (auto lock = rw.try_lock_shared())` is true also when a writer has the lock, because the Result then has an
  /// empty optional. Prefer `lock_shared({.timeout = 0ms})`, which is false then.
  /// As a reader. The optional is empty if a writer holds the lock or waits for it.
  [[nodiscard]] Result<std::optional<Hold>> try_lock_shared(Wait wait = {std::chrono::seconds(5), {}});
  void try_lock_shared(std::function<void(Result<std::optional<Hold>>)> done, Wait wait = {std::chrono::seconds(5), {}});
  /// Everybody in the line, the oldest first; a writer's key has "//w/" in it, a reader's "//r/".
  Result<std::vector<Holder>> holders(Wait wait = {std::chrono::seconds(5), {}});
  void holders(std::function<void(Result<std::vector<Holder>>)> done, Wait wait = {std::chrono::seconds(5), {}});

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace conclave::recipes
