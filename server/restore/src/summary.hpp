#pragma once

#include <string>

#include "conclave/restore/state_rows.hpp"

namespace conclave::restore {

/// The facts by which an operator judges whether `state` is the one that was wanted: its time, the span of its backup, its origin,
/// its content and the settings that come back. One line for each. Errors: those of the source, whose rows it reads.
[[nodiscard]] Result<std::string> summary_of(const RestoredState& state);

}  // namespace conclave::restore
