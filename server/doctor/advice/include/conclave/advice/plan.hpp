#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/history.hpp"
#include "conclave/base/result.hpp"

namespace conclave::advice {

/// What an operator accepts with `conclavectl recover`. A member carries it out only if its own survey leads to the same plan.
struct Plan {
  enum class Kind : std::uint8_t {
    keep,     ///< members with other histories give their data up
    reclaim,  ///< the backup leads to this history again
    recover,  ///< a successor of this history is founded
  };
  Kind kind = Kind::keep;
  HistoryId history{};
  bool is_chosen = false;  ///< the operator has named this history with --keep

  // Only for `recover`.
  Index index{};                      ///< where the newest copy ends
  std::vector<std::string> unseen{};  ///< what may hold later writes
  bool operator==(const Plan&) const = default;
};

/// The form in Report::plan and in an operator's request.
[[nodiscard]] std::string encode_plan(const Plan& plan);
/// Errors: invalid_argument.
[[nodiscard]] Result<Plan> decode_plan(std::string_view text);

}  // namespace conclave::advice
