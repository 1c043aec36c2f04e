#include "conclave/recipes/update.hpp"

#include <atomic>

#include "calling_thread.hpp"
#include "conclave/recipes_core/update.hpp"
#include "conclave/recipes_core/waiting.hpp"

namespace conclave::recipes {
namespace {

using Changes = std::vector<Op>;

/// The call's deadline and stop do not wait for `compute`.
core::Task<Result<Changes>> compute_in_callback(std::shared_ptr<ClientLoop> loop, decltype(Update::compute) compute, Values values,
                                                core::Call call) {
  core::Waiting waiting(*loop, call);
  const auto changes = std::make_shared<std::optional<Result<Changes>>>();
  const auto is_wanted = std::make_shared<std::atomic<bool>>(true);
  loop->call_back([loop, compute, values, changes, is_wanted, promise = waiting.promise()] {
    if (!*is_wanted) return;
    *changes = compute(values);
    loop->post([promise] { promise->set(true); });
  });
  const Result<bool> computed = co_await waiting.wait();
  *is_wanted = false;
  if (!computed) co_return fail(computed.error());
  co_return std::move(**changes);
}

Make<Revision> update_of(const std::shared_ptr<ClientLoop>& loop, core::Update update) {
  return
      [store = loop.get(), update = std::move(update)](core::Call call) { return core::update(*store, update, std::move(call)); };
}

Unexpected no_compute() { return fail(Errc::invalid_argument, "the update has no compute function"); }

}  // namespace

Result<Revision> update(Client& client, Update update, Wait wait) {
  if (!update.compute) return no_compute();
  const auto loop = client.loop()->recipe_loop();
  const auto thread = std::make_shared<CallingThread>(loop);
  const auto compute = [thread, &compute = update.compute](Values values) {
    return CallingThread::call<Changes>(thread, [&compute, values = std::move(values)] { return compute(values); });
  };
  return CallingThread::block_on<Revision>(thread, wait,
                                           update_of(loop, {std::move(update.keys), compute, std::move(update.guards)}));
}

void update(Client& client, Update update, std::function<void(Result<Revision>)> done, Wait wait) {
  if (!update.compute) return done(no_compute());
  const auto loop = client.loop()->recipe_loop();
  const auto make = [loop, update = std::move(update)](core::Call call) {
    const auto compute = [loop, compute = update.compute, call](Values values) {
      return compute_in_callback(loop, compute, std::move(values), call);
    };
    return core::update(*loop, {update.keys, compute, update.guards}, std::move(call));
  };
  run<Revision>(loop, wait, make, std::move(done));
}

}  // namespace conclave::recipes
