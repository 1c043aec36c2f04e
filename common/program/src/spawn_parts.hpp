#pragma once

#include <sys/types.h>

#include "conclave/program/process.hpp"

/// What spawn() and KeptCommand share.
namespace conclave::program {

/// The error of spawn() for this errno.
[[nodiscard]] Unexpected cannot_run(const SpawnOptions& options, int number, int* error_number = nullptr);

/// Waits for the exit of a child.
void reap(::pid_t child);

}  // namespace conclave::program
