#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::discovery::mutants {

/// A claim is written without comparing what the check relied on, so two machines can each rely on the other.
CONCLAVE_PLANTED_BUG(claim_without_compare);

}  // namespace conclave::discovery::mutants
