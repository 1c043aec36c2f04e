#pragma once

#include <string>

#include "conclave/base/ids.hpp"
#include "conclave/gateway_core/hex.hpp"

/// Locks and elections of etcd are queues: whoever wants in puts a key of its own below the name, on its lease; the oldest key
/// holds the lock or leads.
namespace conclave::gateway {

/// What the keys of a queue begin with.
[[nodiscard]] inline std::string queue_prefix(const std::string& name) { return name + "/"; }
/// The key of a lease in it, as etcd names it: the same each time.
[[nodiscard]] inline std::string queue_key(const std::string& name, LeaseId lease) {
  return queue_prefix(name) + hex(lease.value());
}
/// What the keys of a lease begin with where each place has a name of its own.
[[nodiscard]] inline std::string place_prefix(const std::string& name, LeaseId lease) { return queue_key(name, lease) + "/"; }

}  // namespace conclave::gateway
