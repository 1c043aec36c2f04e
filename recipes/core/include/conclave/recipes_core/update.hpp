#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/recipes_core/call.hpp"

namespace conclave::recipes::core {

/// conclave/recipes/update.hpp has the promises.
struct Update {
  using Values = std::vector<std::optional<KeyValue>>;

  std::vector<std::string> keys;
  std::function<Task<Result<std::vector<Op>>>(Values)> compute;
  std::vector<Guard> guards{};
};

/// Returns the revision of the write, or that of the read if there was nothing to write.
Task<Result<Revision>> update(Store& store, Update update, Call call);

}  // namespace conclave::recipes::core
