#pragma once

#include <memory>
#include <mutex>

#include "conclave/recipes/hold.hpp"
#include "conclave/recipes_core/mutex.hpp"
#include "conclave/recipes/own/run.hpp"
#include "loss_stop.hpp"

namespace conclave::recipes {

/// Makes handles from places.
struct HoldAccess {
  /// On the client's thread. `watch_key` false: the caller notices a deleted key itself.
  [[nodiscard]] static Hold make(std::shared_ptr<ClientLoop> loop, core::PlacePtr place, bool watch_key = true);
  /// On the client's thread: a token that follows `stop` for as long as the hold exists, and whose callbacks run outside the loop.
  [[nodiscard]] static std::stop_token follow(Hold& hold, const std::stop_token& stop);
  /// Of a hold that is not empty.
  [[nodiscard]] static const core::PlacePtr& place_of(const Hold& hold);
  [[nodiscard]] static const std::shared_ptr<ClientLoop>& loop_of(const Hold& hold);
};

/// T is made from a Hold. Only a try ends without a place.
template <class T>
[[nodiscard]] Result<T> hold_of(const std::shared_ptr<ClientLoop>& loop, core::PlacePtr place) {
  if (!place) return fail(busy, "another client holds it or waits for it; nothing was acquired");
  return T(HoldAccess::make(loop, std::move(place)));
}

/// run_and_convert() for a call that acquires something.
template <class T, class U, class Convert>
void run_to_acquire(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<T> make, std::function<void(Acquired<U>)> done,
                    Convert convert) {
  run_and_convert<T>(loop, wait, std::move(make), std::function<void(Result<U>)>(std::move(done)), std::move(convert));
}

/// Runs a task that takes a place, and gives `done` a handle.
template <class T>
void run_to_hold(const std::shared_ptr<ClientLoop>& loop, const Wait& wait, Make<core::PlacePtr> make,
                 std::function<void(Acquired<T>)> done) {
  run_to_acquire<core::PlacePtr>(loop, wait, std::move(make), std::move(done), [loop](core::PlacePtr place) {
    return hold_of<T>(loop, std::move(place));
  });
}

/// Hold::wait_lost(), of any place.
void wait_for_loss(const std::shared_ptr<ClientLoop>& loop, core::PlacePtr place, std::function<void(Result<void>)> done,
                   const Wait& wait);
/// Hold::stop_token(), of any place. The first call begins to follow the place; `once` and `stop` belong to the handle.
[[nodiscard]] std::stop_token stop_token_of(const std::shared_ptr<ClientLoop>& loop, const core::PlacePtr& place, std::once_flag& once,
                                            std::shared_ptr<LossStop>& stop);

struct MutexOptions;
[[nodiscard]] Result<void> check_mutex(const std::string& name, const MutexOptions& options);

[[nodiscard]] std::vector<Holder> holders_of(const std::vector<core::Seat>& seats);

}  // namespace conclave::recipes
