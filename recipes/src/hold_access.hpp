#pragma once

#include <memory>
#include <mutex>

#include "conclave/recipes/hold.hpp"
#include "conclave/recipes_core/mutex.hpp"
#include "conclave/recipes/own/run.hpp"

namespace conclave::recipes {

/// Makes handles from places.
struct HoldAccess {
  /// On the client's thread. `watch_key` false: the caller notices a deleted key itself.
  [[nodiscard]] static Hold make(std::shared_ptr<ClientLoop> loop, core::PlacePtr place, bool watch_key = true);
  /// Of a hold that is not empty.
  [[nodiscard]] static const core::PlacePtr& place_of(const Hold& hold);
  [[nodiscard]] static const std::shared_ptr<ClientLoop>& loop_of(const Hold& hold);
};

/// Turns the outcome of taking a place into one of a handle, or of perhaps a handle.
template <class T>
auto to_hold(std::shared_ptr<ClientLoop> loop, std::function<void(Result<T>)> done) {
  return [loop = std::move(loop), done = std::move(done)](Result<core::PlacePtr> place) {
    if (!place) return done(fail(std::move(place.error())));
    if constexpr (std::is_same_v<T, Hold>) {
      done(HoldAccess::make(loop, std::move(*place)));
    } else {
      T held;
      if (*place) held.emplace(HoldAccess::make(loop, std::move(*place)));
      done(std::move(held));
    }
  };
}

/// Hold::wait_lost(), of any place.
void wait_for_loss(const std::shared_ptr<ClientLoop>& loop, core::PlacePtr place, std::function<void(Result<void>)> done,
                   const Wait& wait);
/// Hold::stop_token(), of any place. The first call begins to follow the place; `once` and `source` belong to the handle.
[[nodiscard]] std::stop_token stop_token_of(const std::shared_ptr<ClientLoop>& loop, const core::PlacePtr& place, std::once_flag& once,
                                            std::stop_source& source);

struct MutexOptions;
[[nodiscard]] Result<void> check_mutex(const std::string& name, const MutexOptions& options);

[[nodiscard]] std::vector<Holder> holders_of(const std::vector<core::Seat>& seats);

}  // namespace conclave::recipes
