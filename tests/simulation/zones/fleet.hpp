#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/engine_cluster.hpp"
#include "zones/zones_world.hpp"

namespace conclave::sim::zones {

enum class Role : std::uint8_t { none, voter, spare, replica };

[[nodiscard]] Role declared_role(const raft::ClusterSettings& settings, const std::string& name);
/// Null if there is no such member.
[[nodiscard]] const raft::Member* find_member(const raft::Membership& membership, MemberId id);

/// A machine on which conclaved is set up under one name.
struct Host {
  std::string name;
  EngineNode* node = nullptr;  ///< is_gone() while the host has no usable data directory
  std::string zone{};          ///< of its next data directory
  Role flags = Role::voter;    ///< what its command line asks for when it joins
  bool deployed = false;
  bool powered = true;
  bool broken = false;  ///< it may ask to be added, but never starts
  bool has_joined = false;
};

class HostDriver;

/// The hosts of a cluster. Each runs the life cycle of conclaved with --members.
class Fleet {
 public:
  /// The client addresses of all hosts.
  [[nodiscard]] static std::vector<std::string> endpoints();

  /// Spreads the hosts, not always evenly, over `zone_count` zones; zero: they have none.
  Fleet(EngineCluster& cluster, std::size_t zone_count, ZonesReport& report);
  ~Fleet();

  /// Gives these hosts the directories of a new cluster. Before the cluster starts.
  void found(const std::vector<std::string>& founders);
  void power_off(Host& host);
  void power_on(Host& host);
  /// The host's next directory may be in another zone.
  void lose_disk(Host& host);

  [[nodiscard]] std::vector<Host>& hosts() { return hosts_; }
  [[nodiscard]] const std::vector<Host>& hosts() const { return hosts_; }
  [[nodiscard]] Host& host(const std::string& name);
  [[nodiscard]] std::string any_zone();
  /// The leader of the newest term, if it runs and its membership is committed; else null.
  [[nodiscard]] const EngineNode* settled_leader() const;

 private:
  void poll();
  void add_undeclared(const EngineNode& leader);

  EngineCluster& cluster_;
  std::size_t zone_count_;
  ZonesReport& report_;
  Prng prng_;
  std::vector<Host> hosts_;  // never resized
  std::vector<std::unique_ptr<HostDriver>> drivers_;
};

}  // namespace conclave::sim::zones
