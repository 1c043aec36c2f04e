#pragma once

/// Bugs planted on purpose, each behind its own macro: a build with one of them must be caught by the simulator, or the simulator
/// is blind to that rule. All are off in what ships. tests/simulation/CMakeLists.txt lists those that are known to be caught.
namespace conclave::scheduler::mutants {

/// The scheduler trusts a clock that was set back, and so repeats runs.
#ifdef CONCLAVE_MUTANT_BELIEVE_CLOCK_PUT_BACK
inline constexpr bool believe_clock_put_back = true;
#else
inline constexpr bool believe_clock_put_back = false;
#endif

}  // namespace conclave::scheduler::mutants
