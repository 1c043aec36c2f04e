#include "conclave/recipes_core/abandoned_waits.hpp"

#include <algorithm>

#include "attempt_stamp.hpp"

namespace conclave::recipes::core::served {
namespace {

/// The write that makes the place may still be under way when its attempt stops.
constexpr Duration write_arrives_within = seconds(5);
/// A repeat gets this much beyond its timeout to end the request itself.
constexpr Duration repeat_grace = seconds(1);
/// Checks before the timeout free the memory of requests that have ended otherwise.
constexpr Duration check_interval_max = seconds(60);
constexpr Duration check_retry_min = milliseconds(200);

struct AbandonedWait {
  Attempt attempt;
  Wait wait;
  Instant abandoned_at;
  Instant ends_at;
  std::optional<AttemptStamp> stamp{};  ///< from which `ends_at` comes
};

/// Ends the place if its time has come. Returns when to check again, or nothing if there is no more to do.
Task<Result<std::optional<Instant>>> check_wait(AbandonedWait& abandoned) {
  const Attempt& attempt = abandoned.attempt;
  const std::string repeat = repeat_key(abandoned.wait.place);
  Read read;
  read.query = Txn().then(row_of(abandoned.wait.place)).then(row_of(repeat));
  auto seen = co_await execute<TxnResult>(*attempt.store, std::move(read), attempt.without_deadline());
  if (!seen) co_return fail(seen.error());
  const auto places = result_at<RangeResult>(seen->results, 0);
  const auto repeats = result_at<RangeResult>(seen->results, 1);
  if (!places || !repeats) co_return unexpected_response();

  const Instant now = attempt.store->now();
  const Instant arrived_by = abandoned.abandoned_at + write_arrives_within;
  const std::optional<Instant> after_late_write = now < arrived_by ? std::optional(arrived_by) : std::nullopt;
  if (places->kvs.empty()) co_return after_late_write;
  if (!attempt.call.no_wait) {
    const std::optional<AttemptStamp> stamp = stamp_in((repeats->kvs.empty() ? places : repeats)->kvs[0].value);
    if (!stamp) co_return after_late_write;  // the latest attempt waits without a limit
    if (std::exchange(abandoned.stamp, stamp) != stamp)
      abandoned.ends_at = stamp->deadline == attempt.call.deadline ? stamp->deadline : now + stamp->timeout + repeat_grace;
  }
  if (now < abandoned.ends_at) co_return std::min(abandoned.ends_at, now + check_interval_max);

  const Compare not_repeated = Compare::mod_revision_is(repeat, repeats->kvs.empty() ? Revision() : repeats->kvs[0].mod_revision);
  const Result<bool> ended = co_await end_wait(attempt, abandoned.wait, places->kvs[0], not_repeated);
  if (!ended) co_return fail(ended.error());
  co_return *ended ? std::nullopt : std::optional(now);
}

Task<bool> end_at_timeout(AbandonedWaits::OpenStore open, AbandonedWait abandoned) {
  std::optional<Instant> next = std::min(abandoned.ends_at, abandoned.abandoned_at + write_arrives_within);
  Duration retry_after = check_retry_min;
  while (next) {
    const std::shared_ptr<Store> store = open();
    abandoned.attempt.store = store.get();
    const Result<bool> rested =
        co_await pause(*store, std::max(*next - store->now(), Duration::zero()), abandoned.attempt.without_deadline());
    if (!rested) co_return false;
    const Result<std::optional<Instant>> checked = co_await check_wait(abandoned);
    if (!checked && is_final(checked.error().code)) co_return false;
    next = checked.value_or(store->now() + retry_after);
    retry_after = checked ? check_retry_min : std::min(2 * retry_after, write_arrives_within);
  }
  co_return true;
}

}  // namespace

void AbandonedWaits::add(std::string user, OpenStore open, Attempt attempt, Wait wait) {
  if (is_closed_) return;
  const auto key = std::pair(std::move(user), wait.place);
  if (const auto earlier = stops_.extract(key)) earlier.mapped()->raise();
  if (stops_.size() <= capacity_ / 2) is_full_ = false;
  if (stops_.size() >= capacity_) {
    if (!std::exchange(is_full_, true)) on_full_();
    return;
  }
  const auto stop = std::make_shared<Signal>();
  stops_[key] = stop;
  attempt.call.stop = stop;
  attempt.on_abandoned = nullptr;  // it may keep the caller's connection in memory
  const Instant now = attempt.store->now();
  const Instant ends_at = attempt.call.no_wait ? now + repeat_grace : attempt.call.deadline;
  start(end_at_timeout(std::move(open), {std::move(attempt), std::move(wait), now, ends_at}), [this, key, stop](bool) {
    if (!stop->raised()) stops_.erase(key);  // otherwise the entry is gone, and perhaps this object too
  });
}

void AbandonedWaits::close() {
  is_closed_ = true;
  for (const auto& [key, stop] : std::exchange(stops_, {})) stop->raise();
}

}  // namespace conclave::recipes::core::served
