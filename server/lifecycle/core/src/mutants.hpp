#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::lifecycle::mutants {

/// A majority of empty members founds a cluster although others have not answered.
CONCLAVE_PLANTED_BUG(found_on_silence);

/// A restart makes a member forget that its timeline was replaced.
CONCLAVE_PLANTED_BUG(forget_successor);

/// Only a member with --members looks for a successor.
CONCLAVE_PLANTED_BUG(check_only_with_members);

}  // namespace conclave::lifecycle::mutants
