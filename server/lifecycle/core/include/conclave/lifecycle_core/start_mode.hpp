#pragma once

#include <cstdint>
#include <utility>

/// How a member with an empty data directory finds its cluster. A member with data lives the same life however it was started.
namespace conclave::lifecycle {

/// All that the life cycle knows of the start options. The defaults are those of --members.
struct StartRules {
  enum class List : std::uint8_t {
    self,        ///< only this member
    founders,    ///< the cluster's first members, from whom its id follows
    discovered,  ///< the same, once they have registered or DNS has named them
    current,     ///< today's members
  };
  /// It bootstraps a cluster only when every listed member runs and is empty, and so can also replace a lost disk by itself.
  bool waits_for_all = true;
  bool may_bootstrap = true;
  bool admits_itself = true;  ///< it asks the cluster to add it; otherwise an operator does
  List list = List::current;  ///< whom Config::members names
};

/// The combinations of flags.
enum class StartMode : std::uint8_t {
  alone,            ///< no list
  members,          ///< --members
  join_endpoint,    ///< --join ENDPOINT
  initial_cluster,  ///< --initial-cluster
  join_added,       ///< --join and --initial-cluster
  etcd_existing,    ///< etcd's --initial-cluster-state existing
  discovery_url,    ///< --discovery
  discovery_srv,    ///< --discovery-srv
};

[[nodiscard]] constexpr StartRules rules_of(StartMode mode) {
  using List = StartRules::List;
  switch (mode) {  // waits for all, may bootstrap, admits itself
    case StartMode::members: return {true, true, true, List::current};
    case StartMode::alone: return {false, true, false, List::self};
    case StartMode::initial_cluster: return {false, true, false, List::founders};
    case StartMode::discovery_url:
    case StartMode::discovery_srv: return {false, true, false, List::discovered};
    case StartMode::join_endpoint: return {false, false, true, List::current};
    case StartMode::join_added: return {false, false, false, List::founders};
    case StartMode::etcd_existing: return {false, false, false, List::current};
  }
  std::unreachable();
}

}  // namespace conclave::lifecycle
