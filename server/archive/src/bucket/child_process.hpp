#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::archive {

/// Runs a program, found through PATH, without a shell or input, and returns its standard output. It is killed with its children
/// after process_timeout or when `over`, which may be null, is set. Errors: shutting_down; io_error with its standard error.
[[nodiscard]] Result<std::string> output_of(std::vector<std::string> arguments, const std::atomic<bool>* over);

}  // namespace conclave::archive
