#pragma once

#include <cstddef>

#include "conclave/engine/types.hpp"

namespace conclave::engine {

/// What a list of leases, of a lease's keys or of the access rules takes on its way to a client. Unlike the rows of a range, these
/// are copies. Zero for other replies, and for a list that is too small to count.
[[nodiscard]] std::size_t copied_reply_bytes(const ReplyBody& body);
/// The same for a lease that was read without its keys, once it has them.
[[nodiscard]] std::size_t reply_bytes_with_keys(const mvcc::LeaseInfo& lease);

}  // namespace conclave::engine
