#pragma once

#include <cstdint>

namespace conclave::lifecycle {

/// How a member with an empty data directory finds its cluster. Only `members` waits for every listed member before it bootstraps
/// a cluster, and replaces a lost disk by itself. A member with data lives the same life in every mode.
enum class StartMode : std::uint8_t {
  alone,            ///< no list: a cluster of this member
  members,          ///< --members
  join_endpoint,    ///< --join ENDPOINT: the cluster at a client address adds this member
  initial_cluster,  ///< --initial-cluster: the list has the cluster's first members, and this one
  join_added,       ///< --join and --initial-cluster: the list has the first members, and an operator has added this one
  etcd_existing,    ///< etcd's --initial-cluster-state existing: the list has the other present members
  discovery_url,    ///< --discovery: becomes `initial_cluster` when the members have registered
  discovery_srv,    ///< --discovery-srv: becomes `initial_cluster` when the records are read
};

}  // namespace conclave::lifecycle
