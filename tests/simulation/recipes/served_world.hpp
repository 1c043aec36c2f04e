#pragma once

#include "recipes/recipes_world.hpp"

namespace conclave::sim {

/// The world `recipes` or `queue`, in which every other process is a remote caller of the served recipes.
void run_served_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
