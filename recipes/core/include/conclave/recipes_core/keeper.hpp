#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "conclave/recipes_core/call.hpp"

namespace conclave::recipes::core {

/// A lease of this client that is kept alive. Whoever hangs keys on it shares it; the last to let go of it revokes it.
class KeptLease : public std::enable_shared_from_this<KeptLease> {
 public:
  KeptLease(Store& store, LeaseId id, milliseconds ttl, Instant granted_at, bool has_lock_delay = false);
  /// The lease of a remote caller, who renews and revokes it. Here it counts as alive.
  KeptLease(Store& store, LeaseId id);
  ~KeptLease();
  KeptLease(const KeptLease&) = delete;
  KeptLease& operator=(const KeptLease&) = delete;

  [[nodiscard]] LeaseId id() const { return id_; }
  [[nodiscard]] milliseconds ttl() const { return ttl_; }
  /// The local deadline; any thread.
  [[nodiscard]] Instant until() const;
  /// Judged by the local clock alone; any thread.
  [[nodiscard]] bool is_alive() const { return store_.now() < until(); }
  /// It is lost because no renewal got through in time, and not because somebody ended it.
  [[nodiscard]] bool has_expired() const { return !is_alive() && !revoked_ && !given_up_; }
  /// The servers keep it beyond its local deadline on purpose (KeeperOptions::afterwards).
  [[nodiscard]] bool has_lock_delay() const { return has_lock_delay_; }
  /// Every change of its health; the last is `lost`.
  [[nodiscard]] Subscription on_health(std::function<void(client::LeaseHealth)> listener) {
    return health_.add(std::move(listener));
  }
  /// Raised when it is lost.
  [[nodiscard]] Signal& lost() { return lost_; }
  [[nodiscard]] const Signal& lost() const { return lost_; }
  /// The server says that there is no such lease.
  void declare_lost();
  /// Sends the revocation without waiting for it; nothing is told any more.
  void give_up();
  /// A name that nobody ever had or will have.
  [[nodiscard]] std::string unique_name();

 private:
  struct LeaseView : client::LeaseObserver {
    std::atomic<std::int64_t> until{0};  ///< in nanoseconds of Store::now(); any thread reads it
  };

  Store& store_;
  LeaseId id_;
  milliseconds ttl_;
  std::shared_ptr<LeaseView> view_ = std::make_shared<LeaseView>();
  Listeners<client::LeaseHealth> health_;
  Signal lost_;
  std::uint32_t names_ = 0;
  bool given_up_ = false;
  bool revoked_ = false;
  bool has_lock_delay_;
  bool is_borrowed_ = false;
};
using KeptLeasePtr = std::shared_ptr<KeptLease>;

struct KeeperOptions {
  milliseconds ttl{10'000};
  std::string owner;  ///< shown beside the lease
  /// The servers keep a lease that was lost here so much longer, and what hangs on it.
  milliseconds afterwards{0};
  auto operator<=>(const KeeperOptions&) const = default;
};

/// Has one lease for all recipes of a client that want the same: granted when it is first asked for, anew after a loss, revoked
/// when nobody has used it for a TTL.
class Keeper : public std::enable_shared_from_this<Keeper> {
 public:
  Keeper(Store& store, KeeperOptions options) : store_(store), options_(std::move(options)) {
    options_.ttl = client::clamp_span(options_.ttl);
  }

  /// Errors: what the servers refuse a lease with, at once; out_of_time(); cancelled.
  Task<Result<KeptLeasePtr>> lease(Call call);
  /// `lease` is given to nobody any more: something that hangs on it may come to life late. It ends with its last user.
  void retire(const KeptLeasePtr& lease);
  void close();

 private:
  using Granted = Result<KeptLeasePtr>;
  Task<Granted> grant();
  Detached run_grant();
  void linger();
  [[nodiscard]] Error too_late() const;

  Store& store_;
  KeeperOptions options_;
  KeptLeasePtr current_;
  std::vector<std::weak_ptr<KeptLease>> retired_;
  bool granting_ = false;
  Reserve reserve_ = Reserve::none;  ///< the most that one of its users may use
  std::string trouble_;  ///< why the last grant came to nothing, while another is tried
  bool lingering_ = false;
  std::vector<std::weak_ptr<Promise<Granted>>> waiting_;
};

}  // namespace conclave::recipes::core
