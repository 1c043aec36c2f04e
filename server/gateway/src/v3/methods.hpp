#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "caller.hpp"
#include "calls.hpp"

namespace conclave::gateway {

/// A method with one request and one answer.
struct Method {
  std::string_view name;                ///< in gRPC: "/etcdserverpb.KV/Range"
  std::vector<std::string_view> paths;  ///< in JSON, behind the version: "/kv/range"
  /// An empty request to read into.
  std::function<std::shared_ptr<google::protobuf::Message>()> make;
  /// Gets what `make` gave, filled.
  std::function<void(const CallContext&, const std::shared_ptr<google::protobuf::Message>&, const CallerPtr&)> serve;
};

[[nodiscard]] const std::vector<Method>& methods();
/// By its JSON path; null if there is none.
[[nodiscard]] const Method* method_at(std::string_view path);

}  // namespace conclave::gateway
