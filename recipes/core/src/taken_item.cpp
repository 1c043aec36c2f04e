#include <utility>

#include "conclave/recipes_core/work_queue.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration leave_patience = seconds(5);
constexpr const char* acknowledged_already = "this consumer has acknowledged the item already";

Task<Result<bool>> settle_by(TakenItemPtr item, Txn txn, bool acknowledges, Call call) {
  const Subscription postponed = item->claim()->postpone_loss();
  Write write{std::move(txn), {item->claim()->guard()}};
  Result<Reply> reply = co_await execute(item->claim()->hub().store(), std::move(write), std::move(call));
  if (reply) {
    item->settle(acknowledges);
    co_return true;
  }
  if (reply.error().code == Errc::fenced) item->claim()->lose();
  co_return fail(std::move(reply.error()));
}

/// For an item that is not held. After a failed rejection or release it comes back in the background, but nobody can tell a repeat
/// whether that has happened, or with which delay.
Result<bool> given_back_before(const TakenItem& item) {
  if (item.doubt == TakenItem::Doubt::given_back)
    return fail(Errc::unknown_outcome, "an earlier call may have given the item back; if not, it comes back by itself, so do not repeat");
  if (item.is_acknowledged()) return fail(Errc::fenced, acknowledged_already);
  const bool may_be_done = item.doubt == TakenItem::Doubt::acknowledged;
  return fail(Errc::fenced, std::string("this consumer no longer holds the item") + (may_be_done ? ", and may have acknowledged it" : ""));
}

}  // namespace

TakenItem::TakenItem(QueueKeys keys, ItemRecord record, std::string body, PlacePtr claim, Undo undo, bool goes_alone)
    : keys_(std::move(keys)), record_(std::move(record)), body_(std::move(body)), claim_(std::move(claim)), undo_(std::move(undo)),
      goes_alone_(goes_alone) {}

void TakenItem::hand_out(Duration span) {
  claim_->set_undo(nullptr);
  if (span != Duration::max()) hold_until(claim_->hub().store().now() + span);
}

bool TakenItem::is_held() const { return claim_->is_kept() && claim_->hub().store().now() < until(); }

void TakenItem::arm() {
  timer_.reset();
  if (!claim_->is_kept() || until() == Instant::max()) return;
  timer_ = std::make_unique<Timer>(claim_->hub().store(), until(), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->give_back();
  });
}

/// Whoever has it may still be at work: from here on its guard fails, and the item is for another.
void TakenItem::give_back() {
  if (!claim_->is_kept()) return;
  if (claim_->hub().store().now() < until() && !claim_->hub().store().is_closed()) return;  // extended meanwhile
  const Call call{claim_->hub().store().now() + leave_patience, std::make_shared<Signal>()};
  claim_->lose();
  core::start(Place::leave(claim_, call), [](const Result<bool>&) {});
}

void TakenItem::settle(bool acknowledged) {
  acknowledged_ = acknowledged;
  doubt = Doubt::none;
  claim_->mark_left();
  timer_.reset();
}

Task<Result<bool>> WorkQueue::acknowledge(TakenItemPtr item, std::vector<Op> with, Call call) {
  const bool is_repeat = item->doubt == TakenItem::Doubt::acknowledged;
  if (item->is_acknowledged()) co_return fail(Errc::fenced, acknowledged_already);
  // A repeat asks the servers even so: once they have refused the guard, the first write cannot take effect any more.
  if (!is_repeat && !item->is_held()) co_return fail(Errc::fenced, "this consumer no longer holds the item");
  Txn txn = acknowledgement_of(item->keys(), item->record().item, item->claim()->key(), std::move(with));
  Result<bool> settled = co_await settle_by(item, std::move(txn), true, call);
  if (is_repeat && !settled && settled.error().code == Errc::fenced) {
    settled =
        co_await find_acknowledgement(item->claim()->hub().store(), item->keys(), item->claim()->guard(), settled.error(), call);
    if (settled) item->settle(true);
  } else if (is_repeat && !settled && settled.error().certainty() == Certainty::definite) {
    settled = fail(Errc::unknown_outcome, "the earlier acknowledgement may have taken effect; this one failed: " + settled.error().message());
  }
  const bool is_unknown = !settled && settled.error().certainty() == Certainty::unknown;
  if (is_unknown || is_repeat) item->doubt = is_unknown ? TakenItem::Doubt::acknowledged : TakenItem::Doubt::none;
  co_return settled;
}

Task<Result<bool>> WorkQueue::release(TakenItemPtr item, Call call) {
  if (!item->is_held()) co_return given_back_before(*item);
  item->refund();
  Result<bool> left = co_await Place::leave(item->claim(), std::move(call));
  if (!left && item->doubt == TakenItem::Doubt::none) item->doubt = TakenItem::Doubt::given_back;
  co_return left;
}

/// It is nobody's from the call on: the write may be carried out at any moment.
Task<Result<bool>> WorkQueue::reject(TakenItemPtr item, milliseconds delay, std::string why, Call call) {
  if (!item->is_held()) co_return given_back_before(*item);
  if (delay > delay_max) co_return fail(Errc::invalid_argument, "the delay must be at most 24 hours");
  const PlacePtr claim = item->claim();
  claim->stop_keeping();
  ItemRecord record = item->record();
  record.error = std::move(why);
  Result<Txn> txn = co_await rejection_of(claim->hub().store(), item->keys(), std::move(record), claim->key(), delay, call);
  Result<bool> settled = txn ? Result<bool>(true) : Result<bool>(fail(txn.error()));
  if (txn) {
    settled = co_await settle_by(item, std::move(*txn), false, std::move(call));
  }
  if (!settled) {
    if (settled.error().code != Errc::fenced && item->doubt == TakenItem::Doubt::none) item->doubt = TakenItem::Doubt::given_back;
    const Call leaving{claim->hub().store().now() + leave_patience, std::make_shared<Signal>()};
    core::start(Place::leave(claim, leaving), [](const Result<bool>&) {});
  }
  co_return settled;
}

}  // namespace conclave::recipes::core
