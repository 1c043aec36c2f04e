#pragma once

#include "conclave/mvcc/machine.hpp"

namespace conclave::sim {

/// Calls Machine::check_invariants for a sample of the passes of all members. The check recounts the whole state, which is too slow
/// for every pass, and an index or a hash that has gone wrong usually stays wrong.
class MachineCheck {
 public:
  void after_pass(const mvcc::Machine& machine) {
    if (++passes_ % interval_passes == 0) machine.check_invariants();
  }

 private:
  /// A prime, so that members that run in turn are all checked.
  static constexpr std::uint64_t interval_passes = 251;
  std::uint64_t passes_ = 0;
};

}  // namespace conclave::sim
