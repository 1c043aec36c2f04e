#include "conclave/recipes/work_queue.hpp"

#include <random>

#include "conclave/base/format.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/queue_transaction.hpp"
#include "hold_access.hpp"
#include "work_item.hpp"
#include "worker.hpp"

namespace conclave::recipes {

struct WorkQueue::State {
  State(Client& client, const std::string& name, const WorkQueueOptions& options)
      : base(client.loop()->recipe_loop()),
        valid(core::check_name(name)),
        queue(base.hub, {options.ttl, options.owner.empty() ? default_owner() : options.owner}, core::directory_of("queue", name)) {
  }
  ~State() {
    base.loop->post([queue = queue, hub = base.hub] { queue.stop(); });
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  Base base;
  Result<void> valid;
  core::WorkQueue queue;
};

namespace {

using ListedState = core::ListedItem::State;

ItemState state_of(ListedState state) {
  switch (state) {
    case ListedState::ready: return ItemState::ready;
    case ListedState::taken: return ItemState::taken;
    case ListedState::delayed: return ItemState::delayed;
    case ListedState::returning: return ItemState::returning;
    case ListedState::dead: return ItemState::dead;
  }
  return ItemState::ready;
}

core::Shelf shelf_of(ItemState state) {
  if (state == ItemState::ready) return core::Shelf::ready;
  return state == ItemState::dead ? core::Shelf::dead : core::Shelf::held;
}

QueuedItem queued(const core::ListedItem& item) {
  const core::ItemRecord& record = item.record;
  return {record.item,  state_of(item.state), record.priority, record.attempts, record.attempts_max, people_time(record.at_millis),
          record.owner, item.holder,          record.error};
}

QueueCounts counts_of(const core::QueueCounts& counted) {
  QueueCounts counts{counted.ready, counted.delayed, counted.taken, counted.returning, counted.dead, {}};
  if (counted.first) counts.first = queued({*counted.first, ListedState::ready, {}});
  return counts;
}

QueuePage page_of(core::ItemPage listed) {
  QueuePage page{{}, std::move(listed.next)};
  for (const core::ListedItem& item : listed.items) page.items.push_back(queued(item));
  return page;
}

Duration patience_of(const TakeOptions& options) {
  return options.hold_for > std::chrono::milliseconds::zero() ? Duration(client::clamp_span(options.hold_for)) : Duration::max();
}

}  // namespace

Result<Op> push_op(const std::string& queue, std::string body, PushOptions options) {
  if (const auto valid = core::check_name(queue); !valid) return fail(valid.error());
  if (options.id.empty()) {
    std::random_device random;
    options.id = formatted("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
  }
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  return core::push_op({core::directory_of("queue", queue)},
                       {std::move(body), std::move(options.id), options.priority, options.attempts_max, options.delay}, default_owner(),
                       now.count());
}

WorkQueue::WorkQueue(Client& client, std::string name, WorkQueueOptions options)
    : state_(std::make_unique<State>(client, name, options)) {}
WorkQueue::WorkQueue(WorkQueue&&) noexcept = default;
WorkQueue& WorkQueue::operator=(WorkQueue&&) noexcept = default;
WorkQueue::~WorkQueue() = default;

void WorkQueue::push(std::string body, PushOptions options, std::function<void(Result<Pushed>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  core::PushRequest request{std::move(body), std::move(options.id), options.priority, options.attempts_max, options.delay};
  run_and_convert<core::Pushed>(
      state_->base.loop, wait,
      [queue = state_->queue, request = std::move(request)](core::Call call) { return queue.push(request, std::move(call)); },
      std::move(done), [](core::Pushed pushed) { return Pushed{std::move(pushed.id), pushed.is_new}; });
}
Result<Pushed> WorkQueue::push(std::string body, PushOptions options, Wait wait) {
  return blocking<Pushed>(*state_->base.loop, [&](auto done) { push(std::move(body), std::move(options), std::move(done), wait); });
}

void WorkQueue::push_batch(std::vector<NewItem> items, std::function<void(Result<std::vector<Pushed>>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  const auto requests = std::make_shared<std::vector<core::PushRequest>>();
  for (auto& [body, options] : items)
    requests->push_back({std::move(body), std::move(options.id), options.priority, options.attempts_max, options.delay});
  run_and_convert<std::vector<core::Pushed>>(
      state_->base.loop, wait,
      [queue = state_->queue, requests](core::Call call) { return queue.push_batch(std::move(*requests), std::move(call)); },
      std::move(done), [](std::vector<core::Pushed> all) {
        std::vector<Pushed> pushed;
        for (core::Pushed& one : all) pushed.push_back({std::move(one.id), one.is_new});
        return pushed;
      });
}
Result<std::vector<Pushed>> WorkQueue::push_batch(std::vector<NewItem> items, Wait wait) {
  return blocking<std::vector<Pushed>>(*state_->base.loop, [&](auto done) { push_batch(std::move(items), std::move(done), wait); });
}

void WorkQueue::take_batch(std::size_t count, TakeOptions options, std::function<void(Acquired<std::vector<WorkItem>>)> done,
                           Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_to_acquire<std::vector<core::TakenItemPtr>>(
      state_->base.loop, wait,
      [queue = state_->queue, count, hold_for = patience_of(options)](core::Call call) {
        return queue.take_batch(count, hold_for, std::move(call));
      },
      std::move(done), [loop = state_->base.loop](std::vector<core::TakenItemPtr> taken) {
        std::vector<WorkItem> items;
        for (core::TakenItemPtr& item : taken) items.push_back(WorkItemAccess::make(loop, std::move(item)));
        return items;
      });
}
Acquired<std::vector<WorkItem>> WorkQueue::take_batch(std::size_t count, TakeOptions options, Wait wait) {
  return blocking<std::vector<WorkItem>>(*state_->base.loop, [&](auto done) { take_batch(count, options, std::move(done), wait); });
}

void WorkQueue::acknowledge_batch(std::vector<WorkItem*> items, std::function<void(Result<std::vector<std::string>>)> done,
                                  Wait wait) {
  std::vector<core::TakenItemPtr> taken;
  for (const WorkItem* item : items) {
    taken.push_back(item == nullptr ? nullptr : WorkItemAccess::item_of(*item, *state_->base.loop));
    if (!taken.back()) return done(fail(Errc::invalid_argument, "an item of the batch is empty, or was taken with another client"));
  }
  recipes::run<std::vector<std::string>>(
      state_->base.loop, wait,
      [taken = std::move(taken)](core::Call call) { return core::WorkQueue::acknowledge_batch(taken, std::move(call)); },
      std::move(done));
}
Result<std::vector<std::string>> WorkQueue::acknowledge_batch(std::vector<WorkItem*> items, Wait wait) {
  return blocking<std::vector<std::string>>(*state_->base.loop,
                                            [&](auto done) { acknowledge_batch(std::move(items), std::move(done), wait); });
}
Result<std::vector<std::string>> WorkQueue::acknowledge_batch(std::vector<WorkItem>& items, Wait wait) {
  std::vector<WorkItem*> all;
  for (WorkItem& item : items) all.push_back(&item);
  return acknowledge_batch(std::move(all), std::move(wait));
}

void WorkQueue::purge(Purge which, std::function<void(Result<std::uint64_t>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  recipes::run<std::uint64_t>(
      state_->base.loop, wait,
      [queue = state_->queue, which](core::Call call) {
        return core::purge_items(queue.hub(), queue.keys(), which == Purge::dead, std::move(call));
      },
      std::move(done));
}
Result<std::uint64_t> WorkQueue::purge(Purge which, Wait wait) {
  return blocking<std::uint64_t>(*state_->base.loop, [&](auto done) { purge(which, std::move(done), wait); });
}

void WorkQueue::take(TakeOptions options, std::function<void(Acquired<WorkItem>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_to_acquire<core::TakenItemPtr>(
      state_->base.loop, wait,
      [queue = state_->queue, patience = patience_of(options)](core::Call call) {
        return queue.take(true, patience, std::move(call));
      },
      std::move(done), [loop = state_->base.loop](core::TakenItemPtr item) { return WorkItemAccess::make(loop, std::move(item)); });
}
Acquired<WorkItem> WorkQueue::take(TakeOptions options, Wait wait) {
  return blocking<WorkItem>(*state_->base.loop, [&](auto done) { take(options, std::move(done), wait); });
}

void WorkQueue::try_take(TakeOptions options, std::function<void(Acquired<WorkItem>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_to_acquire<core::TakenItemPtr>(
      state_->base.loop, wait,
      [queue = state_->queue, patience = patience_of(options)](core::Call call) {
        return queue.take(false, patience, std::move(call));
      },
      std::move(done), [loop = state_->base.loop](core::TakenItemPtr item) -> Result<WorkItem> {
        if (!item) return fail(busy, "the queue has no ready item");
        return WorkItemAccess::make(loop, std::move(item));
      });
}
Acquired<WorkItem> WorkQueue::try_take(TakeOptions options, Wait wait) {
  return blocking<WorkItem>(*state_->base.loop, [&](auto done) { try_take(options, std::move(done), wait); });
}

void WorkQueue::acknowledge(std::function<void(Result<void>)> done, Guard detached, Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(
      state_->base.loop, wait,
      [queue = state_->queue, claim = std::move(detached)](core::Call call) {
        return core::acknowledge_claim(queue.hub(), queue.keys(), claim, std::move(call));
      },
      std::move(done));
}
Result<void> WorkQueue::acknowledge(Guard detached, Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { acknowledge(std::move(done), std::move(detached), wait); });
}
void WorkQueue::reject(std::function<void(Result<void>)> done, Guard detached, std::string why, std::chrono::milliseconds delay,
                       Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(
      state_->base.loop, wait,
      [queue = state_->queue, claim = std::move(detached), why = std::move(why), delay](core::Call call) {
        return core::reject_claim(queue.hub(), queue.keys(), claim, delay, why, std::move(call));
      },
      std::move(done));
}
Result<void> WorkQueue::reject(Guard detached, std::string why, std::chrono::milliseconds delay, Wait wait) {
  return blocking<void>(*state_->base.loop,
                        [&](auto done) { reject(std::move(done), std::move(detached), std::move(why), delay, wait); });
}

void WorkQueue::release(std::function<void(Result<void>)> done, Guard detached, Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(
      state_->base.loop, wait,
      [queue = state_->queue, claim = std::move(detached)](core::Call call) {
        return core::reject_claim(queue.hub(), queue.keys(), claim, {}, std::nullopt, std::move(call));
      },
      std::move(done));
}
Result<void> WorkQueue::release(Guard detached, Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { release(std::move(done), std::move(detached), wait); });
}

Result<void> WorkQueue::run(const Handler& handler, const WorkerOptions& options) {
  if (!state_->valid) return state_->valid;
  return run_worker(*this, state_->base.loop, handler, options);
}

void WorkQueue::counts(std::function<void(Result<QueueCounts>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_and_convert<core::QueueCounts>(
      state_->base.loop, wait, [queue = state_->queue](core::Call call) { return queue.counts(std::move(call)); }, std::move(done),
      counts_of);
}
Result<QueueCounts> WorkQueue::counts(Wait wait) {
  return blocking<QueueCounts>(*state_->base.loop, [&](auto done) { counts(std::move(done), wait); });
}

void WorkQueue::list(std::function<void(Result<QueuePage>)> done, ItemState state, std::string from, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_and_convert<core::ItemPage>(
      state_->base.loop, wait,
      [queue = state_->queue, shelf = shelf_of(state), from = std::move(from)](core::Call call) {
        return core::list_items(queue.hub(), queue.keys(), shelf, from, core::page_rows_max, std::move(call));
      },
      std::move(done), page_of);
}
Result<QueuePage> WorkQueue::list(ItemState state, std::string from, Wait wait) {
  return blocking<QueuePage>(*state_->base.loop, [&](auto done) { list(std::move(done), state, std::move(from), wait); });
}

void WorkQueue::revive(std::function<void(Result<bool>)> done, std::string id, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  recipes::run<bool>(
      state_->base.loop, wait,
      [queue = state_->queue, id = std::move(id)](core::Call call) {
        return core::revive_item(queue.hub(), queue.keys(), id, std::move(call));
      },
      std::move(done));
}
Result<bool> WorkQueue::revive(std::string id, Wait wait) {
  return blocking<bool>(*state_->base.loop, [&](auto done) { revive(std::move(done), std::move(id), wait); });
}
void WorkQueue::discard(std::function<void(Result<bool>)> done, std::string id, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  recipes::run<bool>(
      state_->base.loop, wait,
      [queue = state_->queue, id = std::move(id)](core::Call call) {
        return core::discard_item(queue.hub(), queue.keys(), id, std::move(call));
      },
      std::move(done));
}
Result<bool> WorkQueue::discard(std::string id, Wait wait) {
  return blocking<bool>(*state_->base.loop, [&](auto done) { discard(std::move(done), std::move(id), wait); });
}

}  // namespace conclave::recipes
