#include <utility>

#include "item.hpp"

namespace conclave::c {
namespace {

recipes::WorkerOptions worker_options(Arguments& in, const conclave_worker_options* given) {
  const conclave_worker_options from = in.options(given);
  recipes::WorkerOptions to;
  if (from.concurrency != 0) to.concurrency = from.concurrency;
  if (from.retry_delay_ms != 0) to.retry_delay = std::chrono::milliseconds(from.retry_delay_ms);
  if (from.stop_timeout_ms != 0) to.stop_timeout = std::chrono::milliseconds(from.stop_timeout_ms);
  to.item_timeout = std::chrono::milliseconds(from.item_timeout_ms);
  return to;
}

conclave_code run_worker(conclave_queue* queue, conclave_item_handler handler, void* user, const conclave_worker_options* given,
                         const conclave_stop* stop, conclave_error* error) {
  Attempt attempt = attempt_on(queue, CONCLAVE_FOREVER);
  attempt.in.require(handler != nullptr, "the handler is NULL");
  recipes::WorkerOptions options = worker_options(attempt.in, given);
  if (const auto refusal = attempt.refusal(true)) return report(error, *refusal);
  const EitherStop either(stop);
  options.stop = either.token();
  const auto handle = [&](std::stop_token token, recipes::WorkItem& item) -> Result<void> {
    conclave_stop lent_stop(std::move(token));
    conclave_item lent_item(attempt.operations(), std::move(item));
    lent_item.is_lent = true;
    conclave_error why;
    report_success(&why);
    // The stop that ends the loop must not cancel the requests with which the handler finishes its item.
    const std::stop_token bound = std::exchange(bound_stop(), {});
    const conclave_code code = handler(user, &lent_stop, &lent_item, &why);
    bound_stop() = bound;
    item = std::move(lent_item.thing);
    if (code == CONCLAVE_OK) return {};
    why.message[sizeof why.message - 1] = '\0';
    return fail(Errc::cancelled, why.message[0] != '\0' ? why.message : conclave_code_text(code));
  };
  const Result<void> done = queue->recipe.run(handle, options);
  return done ? report_success(error) : report(error, done.error());
}

}  // namespace
}  // namespace conclave::c

extern "C" conclave_code conclave_queue_run(conclave_queue* queue, conclave_item_handler handler, void* user,
                                            const conclave_worker_options* options, conclave_stop* stop, conclave_error* error) {
  return conclave::c::guarded(error, [&] { return conclave::c::run_worker(queue, handler, user, options, stop, error); });
}
