#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace conclave::sim {

/// Every CONCLAVE_RARE_BRANCH of this program, and how often this process and its children have reached it.
[[nodiscard]] std::map<std::string_view, std::uint64_t> rare_branch_counts();

}  // namespace conclave::sim
