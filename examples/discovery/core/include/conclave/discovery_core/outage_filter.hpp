#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "conclave/base/time.hpp"
#include "conclave/client/types.hpp"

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

  /// The store has created or changed a key. Only the records of agents matter to any of these calls.
  void add(const KeyValue& now);
  /// The store no longer has this value, for a cause that is no outage: it was overwritten, or the cluster was restored.
  void remove(const KeyValue& before);
  /// The store has deleted the key. Adds the records that are kept from now on to `changes`.
  void lose(const KeyValue& before, Instant now, Changes& changes);
  /// Returns the records that are no longer kept. Call it about once a second unless is_idle().
  [[nodiscard]] Changes expire(Instant now);

  [[nodiscard]] bool is_idle() const { return lost_.empty(); }
  [[nodiscard]] std::size_t kept() const { return lost_.size() - fleet_.dropped.size(); }

 private:
  struct Origin {
    std::string service;
    std::string machine;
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
  void uncount(const Origin& origin);
  void forget(const std::string& key);

  Duration grace_;
  std::map<std::string, LostRecord> lost_;
  std::map<std::string, Population> services_;
  Population fleet_;
};

}  // namespace conclave::discovery
