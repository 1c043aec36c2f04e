#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/c/completions.h"
#include "conclave/client/types.hpp"

/// The library's side of tags (conclave/c/completions.h). Everything here may be called from any thread, and does nothing with a
/// `user` that is not the tag of a queue.
namespace conclave::c {

/// What a completion's `object` points to. Destroying it gives back what was not claimed.
class Payload {
 public:
  Payload() = default;
  Payload(const Payload&) = delete;
  Payload& operator=(const Payload&) = delete;
  virtual ~Payload() = default;
  /// Sets `object`, and `value` if that depends on it. Called once, when the completion is first given out.
  virtual void describe(conclave_completion& to) = 0;
  /// Gives up a handle; NULL if there is none at this position.
  [[nodiscard]] virtual void* claim(std::size_t /*position*/) { return nullptr; }
  /// Takes in a later payload of the same kind. False: that one replaces it.
  [[nodiscard]] virtual bool merge(Payload& /*later*/) { return false; }
};

/// A payload that is a T.
template <class T>
struct Copied final : Payload {
  template <class... Arguments>
  explicit Copied(std::in_place_t, Arguments&&... arguments) : value(std::forward<Arguments>(arguments)...) {}
  void describe(conclave_completion& to) override { to.object = &value; }
  T value;
};

struct Completion {
  explicit Completion(conclave_completion_kind kind, const conclave_error* error = nullptr);

  conclave_completion fields{};  ///< the queue sets tag, index, object, message and closed
  std::string message;
  std::unique_ptr<Payload> payload;
};

enum class TagUse {
  operation,      ///< one completion
  lease_opening,  ///< the same, but abandoning lets it finish: only a lease whose id is known can be revoked
  stream          ///< any number of completions
};

/// How a stream hears from the program. Both are called without a lock, on the program's thread.
struct TagHooks {
  std::function<void()> on_all_seen{};
  std::function<void(Result<std::vector<Op>>)> on_answer{};  ///< an error: the tag was abandoned
};

[[nodiscard]] bool is_tag(const void* user);
/// Why nothing can begin with it.
[[nodiscard]] std::optional<Error> check_tag(conclave_tag tag);
/// Opens the tag unless it is open. Returns what cancels its operation: the tag, or the stop that is bound to this thread.
std::stop_token open_tag(const void* user, TagUse use, TagHooks hooks = {});
/// Queues it, or destroys it if the tag is not open. Calls no hook.
void deliver(const void* user, Completion completion);

/// For `user` of a callback for notifications, which may be NULL.
template <class Callback>
void expect_notifications(Callback* callback, const void* user) {
  if (callback != nullptr) open_tag(user, TagUse::stream);
}

/// A page of a scan, or any other reply.
[[nodiscard]] Completion reply_completion(const conclave_error* error, const conclave_reply* reply);
[[nodiscard]] Completion notice_completion(WatchNotice notice);
/// Takes over the handle.
[[nodiscard]] Completion term_completion(conclave_leadership* leadership);

}  // namespace conclave::c
