#pragma once

/// CONCLAVE_PLANTED_BUG(name) declares a switch for the wrong version of one rule. The simulator must find each such bug, or it is
/// blind to that rule (docs/internals/testing.md). The switch is the constant false, except in the program conclave-sim-mutants.
#ifdef CONCLAVE_MUTANTS
namespace conclave {
/// Defined by the simulator, which so learns the name of every bug.
[[nodiscard]] bool is_planted(const char* name);
}  // namespace conclave
#define CONCLAVE_PLANTED_BUG(name) inline const bool name = ::conclave::is_planted(#name)
#else
#define CONCLAVE_PLANTED_BUG(name) inline constexpr bool name = false
#endif
