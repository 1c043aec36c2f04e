#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/client/types.hpp"
#include "conclave/discovery_core/minimum.hpp"
#include "conclave/discovery_core/services.hpp"

namespace conclave::discovery {

/// Records that vanish this close together have one cause. The leases of agents that are cut off expire some seconds apart.
inline constexpr Duration outage_window = seconds(30);

/// Keeps the instances of agents that vanish together, because it is likelier that they lost the cluster than that their machines
/// all died (decision 0309). An outage is the loss of at least two machines that are more than half of one service, or of all.
/// A record that was draining has left on purpose. The first machines of an outage leave at once, and return when it is recognised.
class OutageFilter {
 public:
  /// What readers are to see instead, by key. A kept record has neither a lease nor a mod revision.
  using Changes = std::map<std::string, std::optional<KeyValue>>;

  /// A record is kept for at most `grace` after it vanished.
  explicit OutageFilter(Duration grace) : grace_(grace) {}

  /// The store has created a key.
  void add(const KeyValue& now);
  /// The store has changed a key. An instance that begins to pass its checks ends the traffic of the only lost one with the same
  /// service and tags, for good: that is how a replica succeeds its primary.
  void change(const KeyValue& before, const KeyValue& now, Changes& changes);
  /// The store no longer has this value, for a cause that is no outage, such as a restore.
  void remove(const KeyValue& before);
  /// The store has deleted the key. Adds the records that are kept from now on to `changes`.
  void lose(const KeyValue& before, Instant now, Changes& changes);
  /// Returns the records that are no longer kept. Call it about once a second unless is_idle().
  [[nodiscard]] Changes expire(Instant now);

  /// The roster has these minimums for a service on a machine. `entry` has the machine as its id.
  void set_minimums(const InstanceName& entry, const std::set<Minimum>& minimums);
  /// The entry has left the roster, as by `forget`, so its instances are not kept. Their loss may be reported a little later.
  void retire(const InstanceName& entry, Instant now, Changes& changes);
  /// Call it after each batch of the calls above. Adds the kept records whose standing has changed to `changes`.
  void settle(Changes& changes);

  [[nodiscard]] Standing standing_of(const std::string& key) const;
  [[nodiscard]] bool is_idle() const { return lost_.empty() && retired_at_.empty(); }
  [[nodiscard]] std::size_t kept() const { return lost_.size() - fleet_.dropped.size(); }

 private:
  struct Origin {
    std::string service;
    std::string machine;
    std::vector<std::string> tags;
    recipes::core::ServiceState state;
    bool serves;
    bool may_be_kept;
  };
  struct LostRecord {
    KeyValue record;
    Origin origin;
    Instant lost_at;
    Instant outage_seen_at;  ///< when it was last part of an outage; `lost_at` if never
  };
  /// The machines of one service, or of all, with their numbers of records.
  struct Population {
    std::map<std::string, std::size_t> machines;  ///< counts live and lost records
    std::map<std::string, std::size_t> lost;
    std::set<std::string> dropped;  ///< the keys of lost records that are not kept

    [[nodiscard]] bool has_outage() const { return lost.size() >= 2 && 2 * lost.size() > machines.size(); }
  };

  [[nodiscard]] static std::optional<Origin> origin_in(const KeyValue& record);
  [[nodiscard]] std::vector<std::string> lost_keys_of(const std::string& service) const;
  [[nodiscard]] bool has_too_few(const std::string& service) const;
  void succeed(const Origin& successor, Changes& changes);
  void uncount(const Origin& origin);
  void forget(const std::string& key);

  Duration grace_;
  std::map<std::string, LostRecord> lost_;
  std::map<std::string, Population> services_;
  Population fleet_;
  std::map<std::string, std::size_t> live_serving_;  ///< by service: the records in the store that accept traffic
  std::map<std::string, std::size_t> lost_serving_;  ///< by service: the lost records that do
  std::set<std::string> short_services_;             ///< those that had too few live instances at the last settle()
  std::map<std::string, std::map<Minimum, std::set<std::string>>> minimums_;  ///< by service: the machines that set each
  std::map<InstanceName, Instant> retired_at_;  ///< the roster entries that went within the last outage_window
};

/// For balancers, which skip dead servers by themselves but cannot tell an old primary from the new one. Removes a `kept` instance
/// if it is the only one of its service that accepts traffic beside live ones.
[[nodiscard]] Services without_lone_kept(Services services, const std::set<InstanceName>& kept);

}  // namespace conclave::discovery
