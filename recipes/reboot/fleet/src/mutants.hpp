#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::locksmith::fleet::mutants {

/// A drain and a reboot do not wait for a fresh report from the machines on probation.
CONCLAVE_PLANTED_BUG(trust_old_report);

}  // namespace conclave::locksmith::fleet::mutants
