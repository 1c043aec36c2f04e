#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "conclave/recipes_core/keeper.hpp"
#include "conclave/recipes_core/served_request.hpp"

namespace conclave::recipes::core {

class Place;

/// Makes the operations that take back what a write did beside creating a key. They must be safe to run late, or twice.
using Undo = std::function<std::vector<Op>()>;

/// Keys to delete in the background.
struct Removal {
  std::string prefix;
  KeptLeasePtr lease;  ///< that they are attached to
  /// A write that is under way and would make them comes to nothing too, if it has made_only_once() among its conditions.
  bool for_good = false;
  /// Also after the lease was lost here: after an outage the servers keep it for up to a TTL more.
  bool after_loss = true;
  Undo undo{};  ///< in the same write
};
[[nodiscard]] Request write_of(const Removal& removal);

/// What all recipes of one client share: its leases, and the removal of what they left behind.
class Hub {
 public:
  explicit Hub(Store& store) : store_(store) {}
  /// For one attempt of a remote caller's request. Its places outlive it: only explicit writes remove them.
  Hub(Store& store, ServedRequest served) : store_(store), served_(std::move(served)) {}
  ~Hub() = default;
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;

  [[nodiscard]] Store& store() { return store_; }
  [[nodiscard]] const std::optional<ServedRequest>& served() const { return served_; }
  [[nodiscard]] std::shared_ptr<Keeper> keeper(const KeeperOptions& options);
  /// A keeper whose leases nobody shares.
  [[nodiscard]] std::shared_ptr<Keeper> own_keeper(const KeeperOptions& options);
  /// Repeats the removal until it is known to be done or no longer needed.
  void remove(Removal removal) {
    if (!served_) run_removal(std::move(removal));
  }
  /// While the result lives, a client that is being closed waits a moment: the end of its leases would not undo everything.
  [[nodiscard]] Subscription delay_close();
  /// The client waits for that now, so nothing more may be handed out.
  void begin_close() { closing_ = true; }
  [[nodiscard]] bool is_closing() const { return closing_; }
  [[nodiscard]] bool delays_close() const { return close_delays_ > 0 || !undoing_.empty(); }
  /// While the result lives, `place` is lost as soon as a write with its guard is refused.
  [[nodiscard]] Subscription track(Place& place);
  /// Permission to watch the key of one more place, while the result lives. Nothing if there are many: a member limits the watches
  /// of all its clients together.
  [[nodiscard]] std::optional<Subscription> reserve_watch();
  /// Writes that are being undone, by name: what they may have made does not count, and nobody makes it anew before they are.
  void begin_undo(const std::string& name) { undoing_.insert(name); }
  void end_undo(const std::string& name);
  [[nodiscard]] bool is_undoing(const std::string& name) const { return undoing_.contains(name); }
  /// Told whenever something was undone.
  [[nodiscard]] Subscription on_undone(std::function<void()> listener) { return undone_.add(std::move(listener)); }
  /// Whether the last who took a place below `prefix` had others before it: then the next one asks for its turn along with the
  /// place.
  [[nodiscard]] bool was_crowded(const std::string& prefix) const { return crowded_.contains(prefix); }
  void note_crowd(const std::string& prefix, bool crowded);
  /// The client is about to close: leases are revoked, without waiting.
  void close();

 private:
  Detached run_removal(Removal removal);

  Store& store_;
  std::optional<ServedRequest> served_;
  std::vector<std::weak_ptr<Keeper>> own_keepers_;
  std::unordered_map<std::string_view, Place*> places_;
  std::size_t close_delays_ = 0;
  bool closing_ = false;
  std::size_t watches_ = 0;
  std::map<KeeperOptions, std::shared_ptr<Keeper>> keepers_;
  std::multiset<std::string> undoing_;
  Listeners<> undone_;
  std::set<std::string> crowded_;
};
using HubPtr = std::shared_ptr<Hub>;

/// Sends a write that may safely be repeated, again after every `retry_interval`, until it is known to be applied (true) or the
/// client is closed. With a `lease` it also gives up when that is lost, because the servers then delete its keys.
Task<bool> write_until_known(Store& store, Request write, Duration retry_interval, KeptLeasePtr lease = nullptr);

/// The tombstone of `key`, which says that it was removed for good. It is on a lease.
[[nodiscard]] std::string gone_key(const std::string& key);
/// Holds until `key` was removed for good.
[[nodiscard]] Compare made_only_once(const std::string& key);

}  // namespace conclave::recipes::core
