#pragma once

namespace conclave {
/// Only the simulator defines this function. In every other program its address is null. It must not be declared hidden,
/// because some linkers then give it the load address of the program.
[[gnu::weak]] void count_rare_branch(const char* name);
}  // namespace conclave

/// Marks a branch that matters for safety and that only faults lead to, so that a campaign of the simulator can report that it
/// never got there (docs/internals/simulation.md). A mark has no state and no effect on its layer.
///
/// The linker collects the names in one section, where the simulator also finds those that were not reached. GCC cannot put the
/// statics of templates and inline functions there, so use this only in the ordinary functions of a source file.
#define CONCLAVE_RARE_BRANCH(name)                                                                  \
  do {                                                                                              \
    [[gnu::section("conclave_rare_branches")]] static const char rare_branch_name[] = name;         \
    if (&::conclave::count_rare_branch != nullptr) ::conclave::count_rare_branch(rare_branch_name); \
  } while (false)
