#include <algorithm>

#include "conclave/locksmith_core/trial.hpp"
#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/waiting.hpp"
#include "queueing.hpp"
#include "requests.hpp"

namespace conclave::locksmith::fleet {

using namespace recipes::core;

namespace {

constexpr Duration lease_request_timeout = seconds(10);
/// A lease for the spacing that was granted longer ago is granted anew: the spacing counts from the slot.
constexpr Duration terms_keep = seconds(1);
/// The wall clock may be set while a machine waits for a window.
constexpr milliseconds window_recheck_interval = seconds(60);

/// The record of a slot after its machine has asked again, with `request`.
Claim renewed(Claim slot, const Claim& request) {
  ++slot.taken_again;
  if (request.by_hand && slot.is_daemons()) {  // the daemon then undoes its drain, and leaves the slot where it is
    slot.by = request.by;
    slot.reason = request.reason;
    slot.is_first = false;
  }
  if (request.by_hand) {
    slot.by_hand = true;
    slot.boot = request.boot;
  }
  if (request.overrides_hold && slot.is_hold(request.boot)) {
    slot.boot = request.boot;
    slot.members = request.members;
  }
  return slot;
}

}  // namespace

/// A group's policy, for one request of one machine.
class Group::Admission final : public SlotPolicy {
 public:
  /// Without `zones`, the windows are left to the caller.
  Admission(Group group, Claim claim, bool wait, OnWait on_wait, ZoneLoader zones, Instant not_before = Instant::min())
      : group_(std::move(group)),
        claim_(std::move(claim)),
        wait_(wait),
        on_wait_(std::move(on_wait)),
        zones_(std::move(zones)),
        not_before_(not_before) {}

  Task<Result<Taken>> take(Call call);
  /// Whether take() has failed because the policy did not admit the machine in time.
  [[nodiscard]] bool is_refused() const { return is_refused_; }
  [[nodiscard]] const std::string& why_not() const { return why_not_; }
  [[nodiscard]] bool had_slot() const { return taken_.had_it; }
  [[nodiscard]] const PlacePtr& last_place() const { return place_; }

  Task<Result<std::optional<HeldSlot>>> read(Entered& queued, Call call) override;
  Task<Result<std::optional<PlaceRequest>>> queue_entry(Call call) override;
  Task<Result<std::optional<SlotOffer>>> offer(PlacePtr place, Call call) override;
  Result<void> on_conflict() override;

 private:
  struct WindowState {
    milliseconds opens_in{0};  ///< zero: it is open
    Instant closes = Instant::max();
  };
  [[nodiscard]] Result<WindowState> window_state() const;
  Task<Result<bool>> await_window(milliseconds opens_in, Call call);
  Task<Result<bool>> await_verdict(Call call);
  Task<Result<bool>> grant_leases(Call call);
  [[nodiscard]] Claim stamp() const;
  [[nodiscard]] Txn conditions() const;
  SlotOffer offer_of(std::uint64_t number, Instant expires);

  void report(const std::string& why, bool frozen) {
    why_not_ = why;
    if (on_wait_) on_wait_(why, frozen);
  }
  Unexpected refuse(std::string why) {
    why_not_ = std::move(why);
    return end_wait({deadline_passed, {}});
  }
  Unexpected end_wait(Error error) {
    is_refused_ = error.code == deadline_passed || error.code == unanswered;
    if (error.code == deadline_passed) error.context = why_not_ + "; nothing was acquired";
    return fail(std::move(error));
  }
  void send(Write write) const {
    store().submit(std::move(write), store().now() + lease_request_timeout, [](const Result<Reply>&) {});
  }
  [[nodiscard]] Store& store() const { return group_.store(); }

  Group group_;
  Claim claim_;
  bool wait_;
  OnWait on_wait_;
  ZoneLoader zones_;
  Instant not_before_;
  PlacePtr place_;
  GroupView view_;
  Taken taken_;  ///< the slot of the last read or offer
  // Nobody renews these leases, so the keys on them end by the cluster's clock.
  LeaseId rest_;
  LeaseId due_;
  std::string why_not_ = "the wait timed out in the queue";
  bool is_refused_ = false;
};

Task<Result<Taken>> Group::Admission::take(Call call) {
  const Result<Guard> guard = co_await group_.slots().take(claim_.machine, *this, call);
  if (!guard) co_return fail(guard.error());
  if (!rest_.is_zero()) send(Write{Write::LeaseRenew{std::vector<LeaseId>(1, rest_)}, {}});
  taken_.slot->token = guard->create_revision;
  co_return taken_;
}

Task<Result<std::optional<HeldSlot>>> Group::Admission::read(Entered& queued, Call call) {
  taken_ = Taken();
  const bool is_waiting = wait_ && queued.place;
  if (is_waiting && !place_ && claim_.is_daemons()) {  // other programs may wait several times for one machine
    (void)co_await replace_earlier_entry(group_, queued.place, claim_.machine, call);  // if it fails, the lease removes the entry
  }
  place_ = queued.place;
  if (is_waiting) {
    const Result<bool> advanced = co_await await_head(group_, place_, claim_, std::bind_front(&Admission::report, this), call);
    if (!advanced) co_return end_wait(advanced.error());
  }
  auto looking = wait_ && !place_ ? group_.look_own(claim_.machine, call) : group_.look(call);
  Result<GroupView> view = co_await std::move(looking);
  if (!view && is_waiting) co_return end_wait(view.error());
  if (!view) co_return fail(view.error());
  if (is_waiting && !place_->is_kept()) co_return fail(lease_lost, "the lease of the queue entry expired; no slot was acquired");
  view_ = std::move(*view);
  const SlotView* const mine = slot_of(view_, claim_.machine);
  if (mine == nullptr) co_return std::nullopt;
  taken_.slot = *mine;
  taken_.had_it = true;
  taken_.slot->claim = renewed(mine->claim, claim_);
  const HeldSlot held{{LeaseId{}, mine->key, mine->token}, to_json(taken_.slot->claim)};
  co_return held;
}

Task<Result<std::optional<PlaceRequest>>> Group::Admission::queue_entry(Call call) {
  if (view_.broken) co_return fail(Errc::invalid_argument, "the group's policy cannot be read: " + *view_.broken);
  const Result<WindowState> window = window_state();
  if (!window) co_return fail(window.error());
  if (window->opens_in.count() > 0) {
    if (!wait_) co_return refuse("the reboot window is closed");
    report("the reboot window is closed", false);
    const Result<bool> changed = co_await await_window(window->opens_in, call);
    if (!changed) co_return end_wait(changed.error());
    co_return std::nullopt;
  }
  const Verdict first = judge(view_, "", store().wall_millis(), claim_.machine);
  if (!wait_ && !first.slot) co_return refuse(first.why_not);
  if (view_.policy_revision.is_zero()) {
    const Result<Policy> made =
        co_await group_.change([](Policy policy) { return Result<Policy>(std::move(policy)); }, Entry{}, call);
    if (!made) co_return fail(made.error());
  }
  claim_.at = store().wall_millis();
  PlaceRequest request;
  request.directory = queue_prefix(group_, claim_.priority);
  request.value = to_json(claim_);
  co_return request;
}

Task<Result<std::optional<SlotOffer>>> Group::Admission::offer(PlacePtr place, Call call) {
  if (store().now() < not_before_) {
    const Result<bool> waited = co_await pause(store(), not_before_ - store().now(), call);
    if (!waited) co_return end_wait(waited.error());
    co_return std::nullopt;
  }
  if (wait_) {  // only a hint, and the next read tries again
    view_.notice = (co_await publish_notice(group_, place, view_, call)).value_or(view_.notice);
  }
  const Result<WindowState> window = window_state();
  if (!window) co_return fail(window.error());
  // The machine leaves the queue, where it would hold up those that need no window, such as an operator's `locksmithctl lock`.
  if (window->opens_in.count() > 0) {
    if (group_.hub()->served()) (void)co_await execute(store(), Write{erase(place->key()), {}}, call);  // it outlives its handle
    co_return refuse("the reboot window is closed");
  }
  const WallMillis now = store().wall_millis();
  const Verdict verdict = judge(view_, place->key(), now);
  if (!verdict.slot) {
    if (!wait_) co_return refuse(verdict.why_not);
    report(verdict.why_not, state_of(view_, now, claim_.machine) == GroupState::frozen);
    const Result<bool> changed = co_await await_verdict(call);
    if (!changed) co_return end_wait(changed.error());
    co_return std::nullopt;
  }
  const Result<bool> are_fresh = co_await grant_leases(call);
  if (!are_fresh) co_return fail(are_fresh.error());
  if (*are_fresh) co_return offer_of(*verdict.slot, window->closes);
  if (const Result<void> goes_on = on_conflict(); !goes_on) co_return fail(goes_on.error());
  co_return std::nullopt;
}

Result<void> Group::Admission::on_conflict() {
  for (const LeaseId lease : {std::exchange(rest_, {}), std::exchange(due_, {})})
    if (!lease.is_zero()) send(Write{Write::LeaseRevoke{lease}, {}});
  if (!wait_) return refuse("another machine took the slot first, or the group changed");
  return {};
}

Result<Group::Admission::WindowState> Group::Admission::window_state() const {
  WindowState state;
  if (!zones_ || view_.policy.windows.empty()) return state;
  const Result<OffsetAt> zone = zones_(view_.policy.zone);
  if (!zone) return fail(zone.error());
  const WallMillis now = store().wall_millis();
  state.opens_in = milliseconds(next_opening(view_.policy.windows, *zone, now) - now);
  if (const auto end = closing(view_.policy.windows, *zone, now)) state.closes = store().now() + milliseconds(*end - now);
  return state;
}

Task<Result<bool>> Group::Admission::await_window(milliseconds opens_in, Call call) {
  if (const auto going = may_go_on(store(), call); !going) co_return fail(going.error());
  Waiting waiting(store(), call);
  waiting.on_events({.keys = Keys::one(group_.policy_key()), .from = view_.revision.next(), .keys_only = true});
  const Timer opening(store(), store().now() + std::min(opens_in, window_recheck_interval),
                      [promise = waiting.promise()] { promise->set(true); });
  Result<bool> changed = co_await waiting.wait();
  co_return changed;
}

/// Frees a slot that is due for its automatic release, or else waits until the verdict may differ.
Task<Result<bool>> Group::Admission::await_verdict(Call call) {
  if (const SlotView* const due = due_for_auto_release(view_)) {
    ReleaseRequest request{due->claim.machine, {}, Deed::auto_released, claim_.machine, "unreachable since it took its slot",
                           due->token};
    (void)co_await group_.release(std::move(request), call);
    co_return true;
  }
  Result<bool> changed = co_await await_change(group_, place_, claim_.machine, view_, call);
  co_return changed;
}

/// Returns false if that took too long for the leases to be used.
Task<Result<bool>> Group::Admission::grant_leases(Call call) {
  Instant began = store().now();
  if (view_.policy.auto_release) {
    Write::LeaseGrant grant{LeaseId{}, view_.policy.auto_release->after, group_.keeper_.owner, "locksmith: a slot's time"};
    const Result<Reply> granted = co_await execute(store(), Write{std::move(grant), {}}, call);
    if (!granted) co_return fail(granted.error());
    if (const auto* lease = std::get_if<LeaseGranted>(&granted->body)) due_ = lease->id;
  }
  if (view_.policy.spacing.count() > 0) {
    began = store().now();
    Write::LeaseGrant grant{LeaseId{}, view_.policy.spacing, group_.keeper_.owner, "locksmith: spacing"};
    const Result<Reply> granted = co_await execute(store(), Write{std::move(grant), {}}, call);
    if (!granted) co_return fail(granted.error());
    if (const auto* lease = std::get_if<LeaseGranted>(&granted->body)) rest_ = lease->id;
  }
  co_return store().now() - began <= terms_keep;
}

/// The claim as its slot records it.
Claim Group::Admission::stamp() const {
  Claim claim = claim_;
  claim.at = store().wall_millis();
  if (claim.deadline == 0 && view_.policy.deadline.count() != 0) claim.deadline = claim.at + view_.policy.deadline.count();
  claim.auto_release = !due_.is_zero();
  claim.is_first = !Trials(view_, claim.at).covers(claim);
  if (const auto failure = failure_at_grant(view_, claim.at, claim.machine)) {
    claim.failing = failure->detail;
    claim.regressed = failure->regressed;
  }
  return claim;
}

/// The parts of the verdict that RebootSlots does not check itself.
Txn Group::Admission::conditions() const {
  Txn txn;
  txn.when(Compare::missing(group_.rest_key()));
  // A machine that has begun to fail since the read may have frozen the group.
  txn.when(none_since(group_.directory("unhealthy"), Compare::Target::mod, view_.revision));
  // A percentage needs no condition. A machine that joins only raises it, and one that has stopped reporting since the read could
  // as well have stopped just after the grant.
  return txn;
}

SlotOffer Group::Admission::offer_of(std::uint64_t number, Instant expires) {
  const Claim claim = stamp();
  const std::string slot = group_.slots().slot_key(number);
  taken_.slot = SlotView{slot, number, Revision{}, claim, false};
  SlotOffer made{number, to_json(claim), view_.revision, view_.policy_revision, conditions(), {}, expires};
  made.with.then(erase(group_.key("lost", claim.machine)));  // it was heard of
  if (!rest_.is_zero()) made.with.then(put(group_.rest_key(), claim.machine, rest_));
  if (!due_.is_zero()) made.with.then(put(group_.key("due", claim.machine), slot, due_));
  made.with.then(group_.entry_op({0, Deed::took, claim.machine, claim.host, claim.reason, claim.by}));
  made.undo.emplace_back(erase(group_.key("due", claim.machine)));
  made.undo.push_back(group_.entry_op({0, Deed::returned, claim.machine, claim.host, "the response was lost", claim.by}));
  return made;
}

Group::Group(HubPtr hub, KeeperOptions keeper, std::string name)
    : hub_(std::move(hub)), keeper_(std::move(keeper)), name_(std::move(name)), budget_(key_of(kind::reboot, name_)) {}

Op Group::entry_op(Entry entry) const {
  entry.at = store().wall_millis();
  PutOp op = put(directory("history"), to_json(entry));
  op.sequence = true;
  return op;
}

Task<Result<Taken>> Group::take_slot(Group self, Claim claim, bool wait, OnWait on_wait, Instant not_before, Call call) {
  Admission admission(std::move(self), std::move(claim), wait, std::move(on_wait), nullptr, not_before);
  Result<Taken> taken = co_await admission.take(call);
  if (admission.is_refused()) co_return Taken{std::nullopt, false, admission.why_not()};
  co_return taken;
}

Task<Result<SlotView>> Group::take_slot_in_window(Group self, Claim claim, ZoneLoader zones, Call call) {
  Admission admission(self, std::move(claim), !call.no_wait, nullptr, std::move(zones));
  const Result<Taken> taken = co_await admission.take(call);
  if (taken) co_return *taken->slot;
  if (admission.had_slot()) co_return fail(self.slots().error_of_holder(taken.error()));
  if (admission.last_place()) co_return fail(why_wait_failed(*admission.last_place(), taken.error()));
  co_return fail(taken.error());
}

}  // namespace conclave::locksmith::fleet
