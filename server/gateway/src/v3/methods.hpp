#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "caller.hpp"
#include "calls.hpp"
#include "conclave/grpc/services.hpp"
#include "stream_session.hpp"

namespace conclave::gateway {

/// A unary method.
struct Method {
  std::string name;                ///< in gRPC: "/etcdserverpb.KV/Range"
  std::vector<std::string> paths;  ///< in JSON, after the version: "/kv/range"
  /// Creates an empty request message.
  std::function<std::shared_ptr<google::protobuf::Message>()> make;
  /// Handles a request that `make` created.
  std::function<void(const CallContext&, const std::shared_ptr<google::protobuf::Message>&, const CallerPtr&)> serve;
};

[[nodiscard]] const std::vector<Method>& methods();
/// Finds a method by its JSON path; null if there is none.
[[nodiscard]] const Method* method_at(std::string_view path);

/// Registers all methods of etcd's services. `context` and `sessions` must outlive the calls.
void add_methods(grpc::Services& services, const CallContext& context, StreamSessions& sessions);

}  // namespace conclave::gateway
