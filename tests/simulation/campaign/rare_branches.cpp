#include "campaign/rare_branches.hpp"

#include <atomic>

#include "campaign/shared_array.hpp"
#include "conclave/base/rare_branch.hpp"

// The linker defines the bounds of the section. It holds the names, with at least one zero byte after each.
extern "C" const char __start_conclave_rare_branches[];
extern "C" const char __stop_conclave_rare_branches[];

namespace conclave {
namespace {

std::size_t section_offset(const char* name) { return static_cast<std::size_t>(name - __start_conclave_rare_branches); }

/// Indexed by the offset of a name in the section.
const sim::SharedArray<std::atomic<std::uint64_t>> branch_counters(section_offset(__stop_conclave_rare_branches));

}  // namespace

void count_rare_branch(const char* name) { ++branch_counters[section_offset(name)]; }

std::map<std::string_view, std::uint64_t> sim::rare_branch_counts() {
  std::map<std::string_view, std::uint64_t> counts;
  for (std::size_t offset = 0; offset < branch_counters.size();) {
    const std::string_view name(__start_conclave_rare_branches + offset);
    if (!name.empty()) counts[name] += branch_counters[offset];
    offset += name.size() + 1;
  }
  return counts;
}

}  // namespace conclave
