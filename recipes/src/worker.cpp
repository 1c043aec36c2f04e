#include "worker.hpp"

#include <atomic>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <system_error>
#include <thread>

#include "conclave/recipes_core/waiting.hpp"
#include "loss_stop.hpp"
#include "work_item.hpp"

namespace conclave::recipes {
namespace {

constexpr Duration settle_timeout = seconds(5);
/// Of an acknowledgement whose outcome is unknown. It stays so at once if the cluster refuses the repeats.
constexpr int repeats_max = 12;
constexpr Duration pause_while_full = seconds(1);
constexpr unsigned concurrency_max = 1000;
constexpr std::size_t reason_bytes_max = 1000;

/// One item in the hands of a handler.
struct ItemRun {
  core::TakenItemPtr item;  ///< only for the loop, which lets go of it at the end
  LossStop stop;
  std::atomic<bool> is_decided = false;  ///< by the handler's return, or by a timeout
};

void warn_of_item(ClientLoop& loop, const std::string& id, std::uint64_t attempt, const std::string& why) {
  loop.post([&loop, text = "the item '" + id + "' failed at attempt " + std::to_string(attempt) + ": " + why] { loop.warn(text); });
}

/// Watches the clock and the lease from the loop, so that a handler that hangs does not keep its item. `handled` is stopped when
/// the handler has returned.
core::Task<Result<bool>> supervise_item(std::shared_ptr<ClientLoop> loop, std::shared_ptr<ItemRun> run, WorkerOptions options,
                                        core::Call handled) {
  const core::TakenItemPtr item = std::move(run->item);
  if (item->lost().raised()) run->stop.request(*loop);
  const core::Subscription on_lost = item->lost().on_raise([&] { run->stop.request(*loop); });
  core::Waiting waiting(*loop, handled);
  std::optional<core::Timer> limit;
  if (options.item_timeout.count() != 0) {
    limit.emplace(*loop, loop->now() + client::clamp_span(options.item_timeout), [item, promise = waiting.promise()] {
      const bool is_extended = item->until() != Instant::max();  // then it is given back at its own time
      if (!is_extended) promise->set(fail(timed_out));
    });
  }
  std::optional<core::Timer> grace;
  const auto stopping = std::make_shared<core::Signal>();
  const core::Subscription on_stopping = stopping->on_raise([&] {
    grace.emplace(*loop, loop->now() + client::clamp_span(options.stop_timeout),
                  [promise = waiting.promise()] { promise->set(true); });
  });
  const StopBridge bridge(options.stop, loop, stopping);
  const Result<bool> has_stopped = co_await waiting.wait();
  if (run->is_decided.exchange(true)) co_return true;
  run->stop.request(*loop);
  if (!item->is_held() || loop->is_closed()) co_return true;
  const core::Call call{loop->now() + settle_timeout};
  const std::string why = "not done within " + std::to_string(options.item_timeout.count()) + " ms";
  if (!has_stopped) warn_of_item(*loop, item->record().item, item->record().attempts, why);
  auto settling =
      has_stopped ? core::WorkQueue::release(item, call) : core::WorkQueue::reject(item, options.retry_delay, why, call);
  Result<bool> settled = co_await std::move(settling);
  co_return settled;
}

/// The reason if it failed.
std::optional<std::string> call_handler(const WorkQueue::Handler& handler, const std::stop_token& stop, WorkItem& item) {
  try {
    const Result<void> handled = handler(stop, item);
    if (handled) return std::nullopt;
    return handled.error().context.empty() ? handled.error().message() : handled.error().context;
  } catch (const std::exception& thrown) {
    return thrown.what();
  } catch (...) {
    if (!std::current_exception()) throw;  // the cancellation of a thread must go on
    return "the handler threw an exception";
  }
}

void work_on(WorkItem item, const std::shared_ptr<ClientLoop>& loop, const WorkQueue::Handler& handler,
             const WorkerOptions& options) {
  const std::string id = item.id();
  const std::uint64_t attempt = item.attempt();
  const auto run = std::make_shared<ItemRun>();
  run->item = WorkItemAccess::item_of(item, *loop);
  std::stop_source handled;
  const auto make = [loop, run, options](core::Call call) { return supervise_item(loop, run, options, std::move(call)); };
  if (!start_in_loop<bool>(loop, {{}, handled.get_token()}, make, [](const Result<bool>&) {})) return;

  std::optional<std::string> failure = call_handler(handler, run->stop.token(), item);
  if (run->is_decided.exchange(true)) return;
  handled.request_stop();
  const bool is_lost = run->stop.token().stop_requested();
  run->stop.request_here();
  if (!failure && !item.is_held() && !is_lost) return;  // the handler has settled it
  if (!failure) {
    Result<void> done = item.acknowledge();
    for (int repeat = 0; repeat < repeats_max && !done && done.error().certainty() == Certainty::unknown && item.is_held();
         ++repeat)
      done = item.acknowledge();
    if (done) return;
    failure = "cannot acknowledge it: " + done.error().message();
  }
  warn_of_item(*loop, id, attempt, *failure);
  if (item.is_held()) static_cast<void>(item.reject(failure->substr(0, reason_bytes_max), options.retry_delay));
}

void sleep_until_stop(Duration span, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, span, [] { return false; });
}

Result<void> work_until_stopped(WorkQueue& queue, const std::shared_ptr<ClientLoop>& loop, const WorkQueue::Handler& handler,
                                const WorkerOptions& options) {
  for (bool was_full = false; !options.stop.stop_requested();) {
    Result<WorkItem> item = queue.take({}, {{}, options.stop});
    const bool is_full = !item && item.error().code == Errc::no_space;
    if (!std::exchange(was_full, is_full) && is_full)
      loop->post([loop, text = "cannot take an item until there is room: " + item.error().message()] { loop->warn(text); });
    if (item && options.stop.stop_requested()) {
      static_cast<void>(item->release());
    } else if (item) {
      work_on(std::move(*item), loop, handler, options);
    } else if (is_full) {
      sleep_until_stop(pause_while_full, options.stop);
    } else if (item.error().code != lease_lost && !options.stop.stop_requested()) {
      return fail(item.error());
    }
  }
  return {};
}

Result<void> check_worker(const WorkQueue::Handler& handler, const WorkerOptions& options) {
  if (!handler) return fail(Errc::invalid_argument, "the worker's handler is an empty function");
  if (options.concurrency == 0 || options.concurrency > concurrency_max)
    return fail(Errc::invalid_argument, "the worker's concurrency must be 1 to " + std::to_string(concurrency_max));
  if (options.item_timeout.count() < 0 || options.stop_timeout.count() < 0)
    return fail(Errc::invalid_argument, "the worker's timeouts must not be negative");
  if (options.retry_delay.count() < 0 || options.retry_delay > core::delay_max)
    return fail(Errc::invalid_argument, "the worker's retry delay must be 0 to 24 hours");
  return {};
}

}  // namespace

Result<void> run_worker(WorkQueue& queue, const std::shared_ptr<ClientLoop>& loop, const WorkQueue::Handler& handler,
                        const WorkerOptions& options) {
  if (auto valid = check_worker(handler, options); !valid) return valid;
  if (loop->is_this_thread()) return fail(Errc::invalid_argument, ClientLoop::blocking_in_callback);
  std::stop_source stop;
  const std::stop_callback on_stop(options.stop, [&stop] { stop.request_stop(); });
  WorkerOptions shared = options;
  shared.stop = stop.get_token();
  std::once_flag first;
  Result<void> outcome;
  const auto end_with = [&](const Result<void>& ended) {
    std::call_once(first, [&] { outcome = ended; });
    stop.request_stop();
  };
  const auto work = [&] { end_with(work_until_stopped(queue, loop, handler, shared)); };
  {
    std::vector<std::jthread> others;
    try {
      while (others.size() + 1 < options.concurrency) others.emplace_back(work);
    } catch (const std::system_error& thrown) {
      end_with(fail(Errc::io_error, std::string("cannot start a thread of the worker: ") + thrown.what()));
    }
    work();
  }
  return outcome;
}

}  // namespace conclave::recipes
