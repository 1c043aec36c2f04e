#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::client::mutants {

/// A client that moves to the leader sends what is under way again, although the member before it is still about to answer.
CONCLAVE_PLANTED_BUG(resend_on_living_link);
/// A recovered successor counts only when it answers at most endpoints.
CONCLAVE_PLANTED_BUG(follow_only_majority);
/// A client returns to a replaced timeline that answers at most endpoints.
CONCLAVE_PLANTED_BUG(return_to_old_timeline);

}  // namespace conclave::client::mutants
