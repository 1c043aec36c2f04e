#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "arguments.hpp"
#include "conclave/c/service.h"
#include "conclave/recipes/service.hpp"

namespace conclave::c {

/// An instance and its C view, which is what the program holds.
struct OwnedInstance : conclave_instance {
  explicit OwnedInstance(recipes::ServiceInstance instance);
  OwnedInstance(const OwnedInstance&) = delete;
  OwnedInstance& operator=(const OwnedInstance&) = delete;

  recipes::ServiceInstance source;
  std::vector<const char*> tag_texts;
  std::vector<conclave_label> labels;
};

[[nodiscard]] recipes::ServiceInstance instance_of(Arguments& in, const conclave_instance_options* given);

}  // namespace conclave::c

/// Instances and their C views. A row never changes, so lists share their rows, and a copy of a list copies only pointers.
struct conclave_instances {
  conclave_instances() = default;
  explicit conclave_instances(std::vector<conclave::recipes::ServiceInstance> all);
  std::vector<std::shared_ptr<const conclave::c::OwnedInstance>> rows;
};

namespace conclave::c {

/// Converts the successive lists of one service, and makes new rows only for the instances that have changed. For any thread.
class InstanceRows {
 public:
  /// `all` is in the order of the ids.
  [[nodiscard]] std::shared_ptr<const conclave_instances> convert(const std::vector<recipes::ServiceInstance>& all);

 private:
  std::mutex mutex_;
  std::shared_ptr<const conclave_instances> latest_ = std::make_shared<conclave_instances>();
};

}  // namespace conclave::c
