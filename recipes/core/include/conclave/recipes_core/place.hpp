#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/recipes_core/hub.hpp"
#include "conclave/recipes_core/waiting.hpp"

namespace conclave::recipes::core {

/// A place in a queue: one key, or as many as it weighs, made in one write under a unique name and on a lease of this client.
/// Whoever has fewer places in front than there are to give holds the thing. The place is left when this goes.
class Place : public std::enable_shared_from_this<Place> {
 public:
  Place(HubPtr hub, KeptLeasePtr lease, std::string key, Revision create, std::string value);
  ~Place();
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

  [[nodiscard]] const std::string& key() const { return guard_.key; }
  /// What its key was given when it was made.
  [[nodiscard]] const std::string& value() const { return value_; }
  [[nodiscard]] const Guard& guard() const { return guard_; }
  /// Of those who come one after the other it grows strictly.
  [[nodiscard]] Revision token() const { return guard_.create_revision; }
  [[nodiscard]] const KeptLeasePtr& lease() const { return lease_; }
  /// Not given up, and its lease is certainly alive; any thread.
  [[nodiscard]] bool is_kept() const { return kept_.load() && lease_->is_alive(); }
  /// It is not kept from now on, though its keys are still there; any thread.
  void stop_keeping() { kept_ = false; }
  /// Its keys were deleted by a write of another kind.
  void mark_left();
  /// Raised when its lease is lost or its key is known to be gone; not after it was left.
  [[nodiscard]] Signal& lost() { return lost_; }
  /// Its key is gone, or is to count as gone.
  void lose();
  /// From `delay` on, the deletion of its key is noticed: one read and one watch, which a short hold so does not pay.
  void watch_key(Duration delay = milliseconds(100));
  /// While the result lives, lose() is postponed: a write of the holder's own may be what deleted the key.
  [[nodiscard]] Subscription postpone_loss();
  /// It never held anything, so no lock delay applies to it.
  void mark_unused() { unused_ = true; }
  /// `undo` runs in the write that removes it; empty: nothing does.
  void set_undo(Undo undo) { undo_ = std::move(undo); }
  [[nodiscard]] Hub& hub() { return *hub_; }
  [[nodiscard]] const HubPtr& shared_hub() const { return hub_; }

  /// Waits until it is lost, without keeping it in being. Errors: cancelled, also when it is left; deadline_passed; shutting_down.
  static Task<Result<bool>> await_loss(std::shared_ptr<Place> place, Call call);
  /// One write, in the background if its lease was lost. If its outcome does not become known in time the place is
  /// removed in the background; it is not kept from the call on. (Static, so that the coroutine owns what it works on.)
  /// If the write's `guards` are refused, that is such an error too.
  static Task<Result<bool>> leave(std::shared_ptr<Place> place, Call call, std::vector<Guard> guards = {});

 private:
  static Detached follow_key(std::weak_ptr<Place> weak, HubPtr hub, Duration delay, Call call);
  [[nodiscard]] Removal removal() const;

  HubPtr hub_;
  KeptLeasePtr lease_;
  Guard guard_;
  std::string value_;
  std::atomic<bool> kept_{true};
  bool left_ = false;
  bool unused_ = false;
  bool loss_postponed_ = false;
  unsigned own_writes_ = 0;
  Undo undo_;
  Signal lost_;
  std::shared_ptr<Signal> over_ = std::make_shared<Signal>();  ///< it is lost, left or destroyed
  Subscription on_lease_lost_;
  Subscription tracked_;
};
using PlacePtr = std::shared_ptr<Place>;

struct PlaceRequest {
  std::string directory;      ///< the keys' common beginning; ends in '/'
  std::string value;          ///< a record, for others to read
  std::uint64_t weight = 1;   ///< keys
  std::vector<Compare> when;  ///< else no place is taken
  std::vector<Op> reads;      ///< of the store as it is before
  std::vector<Op> otherwise;  ///< reads, if a compare does not hold
  /// The wait for this turn begins with the write, without a round trip between them; `own_key` is left empty.
  std::optional<TurnOptions> turn;
  /// A place of which nobody knows whether it was taken is removed, and another one is taken under another lease meanwhile.
  bool insists = false;
  /// Takes back the writes among `reads`, if the place is removed before Place::set_undo() has cleared this.
  Undo undo;
  /// Another place that the same write takes.
  struct Further {
    std::string directory;
    Undo undo{};
  };
  std::vector<Further> further;
};

struct Entered {
  PlacePtr place;  ///< null if a compare does not hold
  /// What the reads gave; nothing if the answer to an earlier try was not kept: then read again.
  std::vector<OpResult> reads;
  Revision revision;
  ComingTurnPtr turn;  ///< if one was asked for and there is a place
  std::vector<PlacePtr> further;
  bool is_repeat = false;  ///< another attempt of this served request made the place, so the compares say nothing
};

/// Takes a place: one write, once the client has a lease. On any error the place is not there or is being removed.
/// A served request finds its place again instead, and fails with request_ended once it has a receipt.
Task<Result<Entered>> enter(HubPtr hub, std::shared_ptr<Keeper> keeper, PlaceRequest request, Call call);

/// The place that another attempt of the hub's served request has made. Fails if that asked for another weight.
[[nodiscard]] Result<PlacePtr> adopt_place(const HubPtr& hub, const KeyValue& kv, std::uint64_t weight);

/// Waits until fewer than `places` keys under `prefix` are older than the place. Errors: lease_lost at once when the lease is lost
/// or the key is gone; deadline_passed, cancelled.
Task<Result<bool>> await_turn(PlacePtr place, std::string prefix, std::uint64_t places, Call call);
/// The same for a turn that enter() has asked for.
Task<Result<bool>> await_turn(PlacePtr place, ComingTurnPtr turn, Call call);

/// The error of a wait in `place` that failed with `error`. If an outage cost the lease, it is one that outlast_outages() retries.
[[nodiscard]] Error why_wait_failed(Place& place, Error error);

/// All keys under a prefix at one revision, however many there are.
struct Listing {
  std::vector<KeyValue> kvs;  ///< in key order
  Revision revision;
};
Task<Result<Listing>> list_prefix(Store& store, std::string prefix, Call call);

/// A read of the number of keys under `prefix`.
[[nodiscard]] RangeOp count_of(std::string prefix);
[[nodiscard]] RangeOp rows_of(std::string prefix);
[[nodiscard]] RangeOp row_of(std::string key);
[[nodiscard]] Compare no_key_under(std::string prefix);
/// A linearizable read.
[[nodiscard]] Request newest(RangeOp op);
/// The result of one operation of a transaction as T, or internal.
template <class T>
[[nodiscard]] Result<T> result_at(std::vector<OpResult>& results, std::size_t at) {
  if (at < results.size())
    if (T* const found = std::get_if<T>(&results[at].body)) return std::move(*found);
  return unexpected_response();
}

}  // namespace conclave::recipes::core
