#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::scheduler::mutants {

/// The scheduler trusts a clock that was set back, and so repeats runs.
CONCLAVE_PLANTED_BUG(believe_clock_put_back);

}  // namespace conclave::scheduler::mutants
