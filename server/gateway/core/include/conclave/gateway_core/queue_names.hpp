#pragma once

#include <string>

#include "conclave/base/ids.hpp"
#include "conclave/gateway_core/hex.hpp"

/// etcd's locks and elections are queues. Each waiter creates a key below the name, attached to its lease; the oldest key holds the
/// lock or leads.
namespace conclave::gateway {

/// The prefix of all keys of a queue.
[[nodiscard]] inline std::string queue_prefix(const std::string& name) { return name + "/"; }
/// The waiter key that etcd uses for a lease. It is the same for every attempt. etcd's lease IDs are signed.
[[nodiscard]] inline std::string queue_key(const std::string& name, LeaseId lease) {
  const bool is_negative = static_cast<std::int64_t>(lease.value()) < 0;
  return queue_prefix(name) + (is_negative ? "-" + hex(0 - lease.value()) : hex(lease.value()));
}
/// The prefix of a lease's waiter keys when every attempt gets a unique key.
[[nodiscard]] inline std::string waiter_prefix(const std::string& name, LeaseId lease) { return queue_key(name, lease) + "/"; }

}  // namespace conclave::gateway
