#pragma once

#include <string>

#include "conclave/recipes_core/served.hpp"

namespace conclave::recipes::core::served {

/// Deletes the keys of `place` and writes its receipt, if the conditions of `txn` hold. The first result is that of the deletion.
/// A place is freed even if there is no room for the receipt.
/// Errors: no_space if there was neither a place nor room. The request has not ended then, because an attempt may still arrive.
Task<Result<Reply>> end_request(Attempt attempt, Txn txn, std::string place);

}  // namespace conclave::recipes::core::served
