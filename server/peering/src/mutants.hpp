#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::peering::mutants {

/// A member's new data directory casts the vote of the directory that it has replaced.
CONCLAVE_PLANTED_BUG(count_other_directory);

/// A peer is dialled only at the address in this member's own log.
CONCLAVE_PLANTED_BUG(dial_recorded_only);

}  // namespace conclave::peering::mutants
