#pragma once

#include <string>
#include <utility>
#include <vector>

#include "conclave/gateway_core/bolt_file.hpp"
#include "conclave/mvcc/access.hpp"

namespace conclave::gateway {

using BucketItems = std::vector<std::pair<std::string, std::string>>;
/// A bucket whose items are in memory.
[[nodiscard]] BoltBucket bucket_of_items(std::string name, BucketItems sorted);

/// The buckets of an etcd snapshot file that hold users, roles and whether authentication is on. If there are quotas, homes or rate
/// limits, which etcd lacks, a bucket "conclave" holds them for an import. `rows` are sorted by mvcc::name_of().
[[nodiscard]] std::vector<BoltBucket> access_buckets(const std::vector<mvcc::AccessRow>& rows);

}  // namespace conclave::gateway
