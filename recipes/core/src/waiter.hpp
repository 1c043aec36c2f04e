#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "conclave/recipes_core/place.hpp"

/// Skipping dead waiters (docs/decisions/0142). A place that has waited a while is marked as waiting. A marked place holds nothing
/// until its owner has removed the mark, so anybody may delete it without harm to safety.
namespace conclave::recipes::core {

struct WaitQueue {
  std::string directory;  ///< of all its places
  /// How many of the oldest keys have their turn now. Empty: one.
  std::function<Task<Result<std::uint64_t>>(Call)> capacity{};
  std::uint64_t ahead = 0;  ///< places before this one when it was taken, if that is known and the capacity is one
};

/// While this lives, `place` gets its mark, and marked places before it that do not take their turn are deleted.
class Waiter {
 public:
  Waiter(PlacePtr place, WaitQueue queue);
  ~Waiter();
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  /// Ends the wait whose outcome is `turn`. Only after success here is the place held. Errors: as from explain().
  Task<Result<bool>> take_turn(Result<bool> turn, Call call);
  /// The error of a wait that failed with `error`. If the place was skipped, it is one that outlast_outages() retries.
  Task<Error> explain(Error error, Call call);

 private:
  struct State;
  static Detached monitor(std::shared_ptr<State> state);
  static Task<bool> mark(std::shared_ptr<State> state);
  static Detached skip_the_dead(std::shared_ptr<State> state);

  PlacePtr place_;
  std::shared_ptr<State> state_;
};

/// A read of the oldest `count` keys under `directory`.
[[nodiscard]] RangeOp oldest_of(std::string directory, std::uint64_t count);

/// For a call that does not queue up. `oldest` is what oldest_of(directory, capacity) gave at `seen`. If a marked place among them
/// has its turn and the call has time, waits for it to take its turn and deletes it if it does not. True: one was deleted.
Task<bool> skip_dead_waiter(Store& store, RangeResult oldest, std::uint64_t capacity, Revision seen, Call call);

}  // namespace conclave::recipes::core
