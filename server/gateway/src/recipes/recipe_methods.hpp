#pragma once

#include "v3/methods.hpp"

namespace conclave::gateway {

/// The methods of conclave.recipes.v1.Recipes. Their JSON paths begin with "/recipes/v1".
void add_recipes(std::vector<Method>& to);
void add_recipes(std::vector<StreamMethod>& to);

}  // namespace conclave::gateway
