#include "conclave/recipes/update.hpp"

#include "calling_thread.hpp"
#include "conclave/recipes_core/update.hpp"

namespace conclave::recipes {
namespace {

using Changes = std::vector<Op>;

core::Task<Result<Changes>> compute_here(std::function<Result<Changes>(const Values&)> compute, Values values) {
  co_return compute(values);
}

Make<Revision> update_of(const std::shared_ptr<ClientLoop>& loop, core::Update update) {
  return
      [store = loop.get(), update = std::move(update)](core::Call call) { return core::update(*store, update, std::move(call)); };
}

Unexpected no_compute() { return fail(Errc::invalid_argument, "the update has no compute function"); }

}  // namespace

Result<Revision> update(Client& client, Update update, Wait wait) {
  if (!update.compute) return no_compute();
  const auto thread = std::make_shared<CallingThread>(client.loop());
  const auto compute = [thread, &compute = update.compute](Values values) {
    return CallingThread::call<Changes>(thread, [&compute, values = std::move(values)] { return compute(values); });
  };
  return CallingThread::block_on<Revision>(thread, wait,
                                           update_of(client.loop(), {std::move(update.keys), compute, std::move(update.guards)}));
}

void update(Client& client, Update update, std::function<void(Result<Revision>)> done, Wait wait) {
  if (!update.compute) return done(no_compute());
  const auto compute = [compute = std::move(update.compute)](Values values) { return compute_here(compute, std::move(values)); };
  run<Revision>(client.loop(), wait, update_of(client.loop(), {std::move(update.keys), compute, std::move(update.guards)}),
                std::move(done));
}

}  // namespace conclave::recipes
