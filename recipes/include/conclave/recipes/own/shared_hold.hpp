#pragma once

#include <memory>

#include "conclave/recipes/hold.hpp"

namespace conclave::recipes {

/// A Hold of a place that a running recipe holds and watches. Destroying it gives nothing back while that recipe keeps the place.
[[nodiscard]] Hold shared_hold(std::shared_ptr<ClientLoop> loop, std::shared_ptr<core::Place> place);

}  // namespace conclave::recipes
