#include <utility>

#include "conclave/recipes_core/queue_transaction.hpp"

namespace conclave::recipes::core {
namespace {

constexpr Duration leave_patience = seconds(5);
constexpr const char* acknowledged_already = "this consumer has acknowledged the item already";

/// The caller has postponed the loss of the claim, which this write deletes.
Task<Result<Reply>> write_as_holder(TakenItemPtr item, Txn txn, Call call) {
  Write write{std::move(txn), {item->claim()->guard()}};
  Result<Reply> reply = co_await execute(item->claim()->hub().store(), std::move(write), std::move(call));
  if (!reply && reply.error().code == Errc::fenced) item->claim()->lose();
  co_return reply;
}

/// After an unknown outcome, a refused guard may mean that the earlier write took effect.
Task<Result<Applied>> write_acknowledgement(TakenItemPtr item, bool is_repeat, Call call) {
  Store& store = item->claim()->hub().store();
  Txn txn = acknowledgement_of(item->keys(), item->record().item, item->claim()->key(), item->writes);
  Result<std::vector<PushInTxn>> pushes = pushes_in(txn);
  Result<Reply> reply = fail(pushes.error_or(Error()));
  if (pushes) reply = co_await write_as_holder(item, std::move(txn), with_reserve(call, Reserve::half));
  if (reply && !txn_succeeded(*reply).value_or(false)) reply = fail(condition_failed());
  if (is_repeat && !reply && reply.error().code == Errc::fenced) {
    const Result<Revision> found = co_await find_acknowledgement(store, item->keys(), item->claim()->guard(), reply.error(), call);
    reply = found.transform(reply_at);
  } else if (is_repeat && !reply && reply.error().certainty() == Certainty::definite) {
    reply = fail(Errc::unknown_outcome, "the earlier acknowledgement may have taken effect; this one failed: " + reply.error().message());
  }
  if (!reply) co_return fail(std::move(reply.error()));
  co_return co_await applied_with(store, std::move(*pushes), std::move(*reply), std::move(call));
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
  if (!with.empty()) item->writes = std::move(with);
  // A repeat asks the servers even so: once they have refused the guard, the first write cannot take effect any more.
  if (!is_repeat && !item->is_held()) co_return fail(Errc::fenced, "this consumer no longer holds the item");
  const Subscription postponed = item->claim()->postpone_loss();
  Result<Applied> applied = co_await write_acknowledgement(item, is_repeat, std::move(call));
  const bool is_unknown = !applied && applied.error().certainty() == Certainty::unknown;
  if (is_unknown || is_repeat) item->doubt = is_unknown ? TakenItem::Doubt::acknowledged : TakenItem::Doubt::none;
  if (!applied) co_return fail(std::move(applied.error()));
  item->pushed = std::move(applied->pushed);
  item->settle(true);
  co_return true;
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
    const Subscription postponed = claim->postpone_loss();
    const Result<Reply> reply = co_await write_as_holder(item, std::move(*txn), with_reserve(call, Reserve::all));
    if (reply) item->settle();
    if (!reply) settled = fail(reply.error());
  }
  if (!settled) {
    if (settled.error().code != Errc::fenced && item->doubt == TakenItem::Doubt::none) item->doubt = TakenItem::Doubt::given_back;
    const Call leaving{claim->hub().store().now() + leave_patience, std::make_shared<Signal>()};
    core::start(Place::leave(claim, leaving), [](const Result<bool>&) {});
  }
  co_return settled;
}

}  // namespace conclave::recipes::core
