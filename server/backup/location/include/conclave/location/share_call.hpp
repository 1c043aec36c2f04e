#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"

/// System calls on a path that may lie on a hung network share. They cannot be interrupted, so they run on a thread that is left
/// behind if they take too long.
namespace conclave::location {

struct ShareCall {
  std::string path;
  Duration stall_max = seconds(5);          ///< without progress; then the call fails with io_error
  const std::atomic<bool>* over = nullptr;  ///< if not null, the call waits for that instead, and fails with shutting_down
};
/// Long work sets it after each step.
using ShareProgress = std::atomic<bool>;

/// `work` must own all that it uses. While an earlier call on the path is stuck, a new thread is spent only once a minute.
[[nodiscard]] Result<void> run_on_share(const ShareCall& call, std::function<void(ShareProgress&)> work);

/// The same for work that returns a Result.
template <class Work, class Outcome = std::invoke_result_t<Work, ShareProgress&>>
[[nodiscard]] Outcome call_share(const ShareCall& call, Work work) {
  const auto outcome = std::make_shared<std::optional<Outcome>>();
  const auto ran =
      run_on_share(call, [outcome, work = std::move(work)](ShareProgress& progress) { outcome->emplace(work(progress)); });
  if (!ran) return fail(ran.error());
  return std::move(**outcome);
}

}  // namespace conclave::location
