#pragma once

#include "conclave/lifecycle_core/lifecycle.hpp"
#include "site/site.hpp"

namespace conclave::sim {

// What must hold when a history is left. The simulator knows the truth, which the members only infer. All throw Violation.

/// `findings` are those that the recovery from `source` rests on, and `first` is the successor's first revision.
void check_recovery(const Site& site, const ListedMachine& machine, const lifecycle::Findings& findings, const SavedState& source,
                    bool is_unattended, Revision first);
/// The machine sets sound data aside, and no operator has asked for that.
void check_yield(const Site& site, const ListedMachine& machine);
/// An operator accepts the diagnosis, by which the machine sets its data aside.
void check_eviction(const Site& site, const ListedMachine& machine, const lifecycle::Diagnosis& diagnosis);

}  // namespace conclave::sim
