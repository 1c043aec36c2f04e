#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/recipes_core/mirror.hpp"
#include "conclave/recipes_core/service_record.hpp"

namespace conclave::recipes::core {

/// One registered instance.
struct Instance {
  std::string id;
  ServiceRecord record;
  Revision since;  ///< of its registration
};

/// Nothing if the key has no record.
[[nodiscard]] std::optional<Instance> instance_in(const KeyValue& kv, const std::string& directory);
/// The instances in a mirror of a service's directory, in the order of their ids. What is no record is left out.
[[nodiscard]] std::vector<Instance> instances_in(const KeyMap& keys, const std::string& directory);

}  // namespace conclave::recipes::core
