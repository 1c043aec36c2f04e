#pragma once

#include <functional>
#include <memory>

#include "conclave/client/types.hpp"
#include "conclave/recipes/wait.hpp"

namespace conclave {
class Client;
}
namespace conclave::recipes {

/// The events of one revision.
struct StreamEvents : WatchEvents {
  /// Puts them back at the front of their stream.
  std::function<void(WatchEvents)> unread{};
};
/// Keeps events that were fetched for a caller who no longer wants them. The awaitable form calls it.
inline void give_back_unseen(StreamEvents& events) {
  const auto unread = std::move(events.unread);
  unread(std::move(events));
}

/// A watch whose events the program fetches, by blocking, with a callback, or with co_await.
///
///     conclave::recipes::WatchStream changes(client, {.keys = conclave::Keys::prefix("config/")});
///     while (auto next = changes.next()) apply_events(next->events);
///
/// It promises what Client::watch() does: every revision once, in order and whole. A next() that times out or is cancelled loses
/// nothing. For a slow reader it buffers 1,024 revisions or 16 MiB; the rest waits in the servers' history, so the stream ends with
/// Errc::compacted if the reader falls behind that.
///
/// All functions may be called from any thread, the blocking ones not from callbacks of the client.
class WatchStream {
 public:
  WatchStream(Client& client, WatchOptions options);
  WatchStream(WatchStream&&) noexcept;
  WatchStream& operator=(WatchStream&&) noexcept;
  /// Calls that wait end with called_off.
  ~WatchStream();

  /// Waits until the first revision is fixed. Without WatchOptions::from, earlier changes are not part of the stream.
  Result<void> ready(Wait wait = {});
  void ready(std::function<void(Result<void>)> done, Wait wait = {});
  /// Waits for the next revision with events. Errors: those of wait.hpp; why the watch has ended, once its events are fetched.
  Result<StreamEvents> next(Wait wait = {});
  void next(std::function<void(Result<StreamEvents>)> done, Wait wait = {});

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace conclave::recipes
