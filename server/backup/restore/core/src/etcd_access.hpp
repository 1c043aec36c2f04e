#pragma once

#include "conclave/restore_core/etcd_database.hpp"

namespace conclave::restore {

/// Fills `database.access` with the users, the roles and whether authentication is on. Errors: corruption, too_large.
[[nodiscard]] Result<void> read_access_buckets(EtcdDatabaseView& database, const mvcc::Limits& limits);

}  // namespace conclave::restore
