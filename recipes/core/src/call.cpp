#include "conclave/recipes_core/call.hpp"

#include "conclave/recipes_core/waiting.hpp"

namespace conclave::recipes::core {

Result<void> may_go_on(const Store& store, const Call& call) {
  if (call.stop->raised()) return fail(Errc::cancelled, "the caller cancelled the wait; nothing was acquired");
  if (store.now() >= call.deadline) return fail(deadline_passed, "the wait timed out; nothing was acquired");
  return {};
}

Call with_time_to_ask(const Store& store, Call call) {
  if (call.no_wait) call.deadline = store.now() + seconds(5);
  return call;
}

bool should_begin_again(const Store& store, const Call& call, const Error& error) {
  if (call.no_wait || store.is_closed() || !may_go_on(store, call) || error.code == Errc::internal) return false;
  return error.certainty() == Certainty::unknown || error.code == unanswered || error.code == deadline_passed ||
         error.code == Errc::overloaded;
}

Error end_of_wait(const Store& store, const Call& call, Error error) {
  if (error.code == unanswered && store.now() >= call.deadline && store.trouble().empty())  // no time was left to send it
    return {deadline_passed, "the wait timed out; nothing was acquired"};
  if (error.certainty() == Certainty::definite || error.code == Errc::internal) return error;
  if (call.stop->raised()) return may_go_on(store, call).error();
  return out_of_time(store, "no response before the timeout: " + error.message() + "; nothing was acquired");
}

Error out_of_time(const Store& store, const std::string& what) {
  const std::string trouble = store.trouble();
  if (trouble.empty()) return {deadline_passed, what};
  return {unanswered, what.find(trouble) == std::string::npos ? what + " (" + trouble + ")" : what};
}

namespace {

Task<Result<Reply>> execute_once(Store& store, Request request, Call call) {
  if (call.stop->raised()) co_return fail(Errc::cancelled, "the caller cancelled the request");
  const bool reads = std::holds_alternative<Read>(request);  // nothing can have come of it
  const auto promise = std::make_shared<Promise<Result<Reply>>>();
  const auto operation =
      store.submit(std::move(request), call.deadline, [promise](Result<Reply> reply) { promise->set(std::move(reply)); });
  const Subscription on_stop = call.stop->on_raise([&store, operation] { store.cancel(operation); });
  Result<Reply> reply = co_await promise->wait();
  if (!reply && reads && reply.error().certainty() == Certainty::unknown)
    co_return fail(out_of_time(store, "no response before the timeout: " + reply.error().message()));
  co_return reply;
}

/// The first try asks for no reserve, because a cluster that is being upgraded would refuse it.
Task<Result<Reply>> execute_with_reserve(Store& store, Write write, Call call) {
  Result<Reply> first = co_await execute_once(store, write, call);
  if (first || first.error().code != Errc::no_space) co_return first;
  write.reserve = call.reserve;
  Result<Reply> second = co_await execute_once(store, std::move(write), std::move(call));
  if (!second && second.error().code == Errc::unsupported) co_return first;
  co_return second;
}

}  // namespace

Task<Result<Reply>> execute(Store& store, Request request, Call call) {
  auto* const write = std::get_if<Write>(&request);
  if (write == nullptr || call.reserve == Reserve::none) return execute_once(store, std::move(request), std::move(call));
  return execute_with_reserve(store, std::move(*write), std::move(call));
}

Task<Result<Reply>> execute(Store& store, Write place, Call call, std::shared_ptr<ComingTurn> turn) {
  if (call.stop->raised()) co_return fail(Errc::cancelled, "the caller cancelled the request");
  const auto promise = std::make_shared<Promise<Result<Reply>>>();
  const auto operation =
      turn->send(store, std::move(place), call.deadline, [promise](Result<Reply> reply) { promise->set(std::move(reply)); });
  const Subscription on_stop = call.stop->on_raise([&store, operation] { store.cancel(operation); });
  Result<Reply> reply = co_await promise->wait();
  co_return reply;
}

std::optional<bool> txn_succeeded(const Reply& reply) {
  if (const auto* txn = std::get_if<TxnResult>(&reply.body)) return txn->succeeded;
  if (const auto* earlier = std::get_if<AppliedEarlier>(&reply.body)) return earlier->succeeded;
  return std::nullopt;
}

bool may_pass(Errc code) {
  return certainty(code) == Certainty::unknown || code == Errc::not_sent || code == Errc::overloaded ||
         code == Errc::session_expired;
}

Task<Result<bool>> pause(Store& store, Duration span, Call call) {
  const auto promise = std::make_shared<Promise<bool>>();
  {
    const Timer timer(store, std::min(store.now() + span, call.deadline), [promise] { promise->set(true); });
    const Subscription on_stop = call.stop->on_raise([promise] { promise->set(false); });
    if (call.stop->raised()) promise->set(false);
    co_await promise->wait();
  }
  if (store.is_closed()) co_return fail(Errc::shutting_down, "the client is closed");
  if (const auto going = may_go_on(store, call); !going) co_return fail(going.error());
  co_return true;
}

Timer::Timer(Store& store, Instant when, std::function<void()> work) : store_(store) {
  id_ = store.call_at(when, [rung = rung_, work = std::move(work)] {
    *rung = true;
    work();
  });
}

Timer::~Timer() {
  if (!*rung_) store_.cancel_timer(id_);
}

}  // namespace conclave::recipes::core
