#include "work_item.hpp"

#include <algorithm>
#include <utility>

#include "conclave/callback_gate.hpp"
#include "hold_access.hpp"

namespace conclave::recipes {

struct WorkItem::State {
  std::shared_ptr<ClientLoop> loop;
  core::TakenItemPtr item;
  CallbackGate gate;
  /// On the client's thread alone.
  std::shared_ptr<std::vector<core::Subscription>> told = std::make_shared<std::vector<core::Subscription>>();
  std::once_flag follows;
  std::shared_ptr<LossStop> stop;
};

WorkItem::WorkItem() = default;
WorkItem::WorkItem(std::unique_ptr<State> state) : state_(std::move(state)) {}
WorkItem::WorkItem(WorkItem&&) noexcept = default;
WorkItem& WorkItem::operator=(WorkItem&& other) noexcept {
  if (this != &other) {
    const WorkItem old(std::move(*this));
    state_ = std::move(other.state_);
  }
  return *this;
}

/// The last reference is let go of on the client's thread, where the item is given back.
WorkItem::~WorkItem() {
  if (!state_) return;
  state_->gate.close();
  const auto loop = state_->loop;
  loop->post([state = std::shared_ptr<State>(std::move(state_))] {
    state->told->clear();
    state->item.reset();
  });
}

namespace {
const core::ItemRecord no_record;
const std::string no_text;
const Guard no_guard;
}  // namespace

const std::string& WorkItem::id() const { return state_ ? state_->item->record().item : no_record.item; }
const std::string& WorkItem::body() const { return state_ ? state_->item->body() : no_text; }
unsigned WorkItem::priority() const { return state_ ? state_->item->record().priority : 0; }
std::uint64_t WorkItem::attempt() const { return state_ ? state_->item->record().attempts : 0; }
std::uint64_t WorkItem::attempts_max() const { return state_ ? state_->item->record().attempts_max : 0; }
std::chrono::system_clock::time_point WorkItem::pushed_at() const {
  return people_time(state_ ? state_->item->record().at_millis : 0);
}
const std::string& WorkItem::pushed_by() const { return state_ ? state_->item->record().owner : no_text; }
bool WorkItem::is_held() const { return state_ && !state_->loop->is_closed() && state_->item->is_held(); }
std::chrono::milliseconds WorkItem::certain_for() const {
  if (!is_held()) return std::chrono::milliseconds::zero();
  const auto until = std::min(state_->item->claim()->lease()->until(), state_->item->until());
  return std::max(std::chrono::floor<std::chrono::milliseconds>(until - state_->loop->now()), std::chrono::milliseconds::zero());
}
const Guard& WorkItem::guard() const { return state_ ? state_->item->claim()->guard() : no_guard; }

void WorkItem::on_lost(std::function<void()> handler) {
  if (!state_) return;
  state_->loop->post([item = state_->item, told = state_->told, handler = state_->gate.queued(*state_->loop, std::move(handler))] {
    if (item->lost().raised()) return handler();
    told->push_back(item->lost().on_raise(handler));
  });
}

std::stop_token WorkItem::stop_token() const {
  return state_ ? stop_token_of(state_->loop, state_->item->claim(), state_->follows, state_->stop) : Hold().stop_token();
}

void WorkItem::wait_lost(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_) return done(fail(Errc::invalid_argument, "the work item handle is empty"));
  wait_for_loss(state_->loop, state_->item->claim(), std::move(done), wait);
}
Result<void> WorkItem::wait_lost(Wait wait) {
  if (!state_) return fail(Errc::invalid_argument, "the work item handle is empty");
  return blocking<void>(*state_->loop, [&](auto done) { wait_lost(std::move(done), wait); });
}

void WorkItem::release(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_) return done(fail(Errc::fenced, "the work item handle is empty"));
  run_to_end(
      state_->loop, wait, [item = state_->item](core::Call call) { return core::WorkQueue::release(item, std::move(call)); },
      std::move(done));
}
Result<void> WorkItem::release(Wait wait) {
  if (!state_) return fail(Errc::fenced, "the work item handle is empty");
  return blocking<void>(*state_->loop, [&](auto done) { release(std::move(done), wait); });
}

void give_back_unseen(WorkItem& item) { WorkItemAccess::refund(std::move(item)); }
void give_back_unseen(std::vector<WorkItem>& items) {
  for (WorkItem& item : items) give_back_unseen(item);
}

/// Unlike release(), also after the item was lost.
void WorkItemAccess::refund(WorkItem item) {
  if (item.state_) item.state_->loop->post([taken = item.state_->item] { taken->refund(); });
}

void WorkItemAccess::set_writes(WorkItem& item, std::vector<Op> writes) {
  if (!item.state_ || writes.empty()) return;
  item.state_->loop->post([taken = item.state_->item, writes = std::make_shared<std::vector<Op>>(std::move(writes))] {
    taken->writes = std::move(*writes);
  });
}
void require_writes(WorkItem& item, std::vector<Op> writes) { WorkItemAccess::set_writes(item, std::move(writes)); }

core::TakenItemPtr WorkItemAccess::item_of(const WorkItem& item, const ClientLoop& loop) {
  return item.state_ && item.state_->loop.get() == &loop ? item.state_->item : nullptr;
}

void WorkItem::extend(std::chrono::milliseconds span) {
  if (!state_) return;
  state_->item->extend(state_->loop->now() + client::clamp_span(span));
  state_->loop->post([item = state_->item] { item->arm(); });
}

void WorkItem::acknowledge(std::function<void(Result<void>)> done, std::vector<Op> with, Wait wait) {
  if (!state_) return done(fail(Errc::fenced, "the work item handle is empty"));
  run_to_end(
      state_->loop, wait,
      [item = state_->item, with = std::move(with)](core::Call call) {
        return core::WorkQueue::acknowledge(item, with, std::move(call));
      },
      std::move(done));
}
Result<void> WorkItem::acknowledge(std::vector<Op> with, Wait wait) {
  if (!state_) return fail(Errc::fenced, "the work item handle is empty");
  if (state_->loop->is_this_thread()) require_writes(*this, std::exchange(with, {}));  // the call is refused
  return blocking<void>(*state_->loop, [&](auto done) { acknowledge(std::move(done), std::move(with), wait); });
}

std::vector<Pushed> WorkItem::pushes() const {
  std::vector<Pushed> pushes;
  if (!state_) return pushes;
  for (const core::Pushed& one : state_->item->pushed) pushes.push_back({one.id, one.is_new});
  return pushes;
}

void WorkItem::reject(std::function<void(Result<void>)> done, std::string why, std::chrono::milliseconds delay, Wait wait) {
  if (!state_) return done(fail(Errc::fenced, "the work item handle is empty"));
  run_to_end(
      state_->loop, wait,
      [item = state_->item, why = std::move(why), delay](core::Call call) {
        return core::WorkQueue::reject(item, delay, why, std::move(call));
      },
      std::move(done));
}
Result<void> WorkItem::reject(std::string why, std::chrono::milliseconds delay, Wait wait) {
  if (!state_) return fail(Errc::fenced, "the work item handle is empty");
  return blocking<void>(*state_->loop, [&](auto done) { reject(std::move(done), std::move(why), delay, wait); });
}

void WorkItem::detach(std::function<void(Result<Guard>)> done, std::chrono::milliseconds ttl, Wait wait) {
  if (!state_) return done(fail(Errc::fenced, "the work item handle is empty"));
  run<Guard>(
      state_->loop, wait,
      [item = state_->item, ttl](core::Call call) { return core::WorkQueue::detach(item, ttl, std::move(call)); }, std::move(done));
}
Result<Guard> WorkItem::detach(std::chrono::milliseconds ttl, Wait wait) {
  if (!state_) return fail(Errc::fenced, "the work item handle is empty");
  return blocking<Guard>(*state_->loop, [&](auto done) { detach(std::move(done), ttl, wait); });
}

WorkItem WorkItemAccess::make(std::shared_ptr<ClientLoop> loop, core::TakenItemPtr item) {
  item->claim()->watch_key();
  auto state = std::make_unique<WorkItem::State>();
  state->loop = std::move(loop);
  state->item = std::move(item);
  return WorkItem(std::move(state));
}

}  // namespace conclave::recipes
