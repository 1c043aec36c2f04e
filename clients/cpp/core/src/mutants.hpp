#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::client::mutants {

/// A client that moves to the leader sends what is under way again, although the member before it is still about to answer.
CONCLAVE_PLANTED_BUG(resend_on_living_link);

}  // namespace conclave::client::mutants
