#pragma once

#include "calls.hpp"
#include "conclave/grpc/services.hpp"
#include "stream_session.hpp"

namespace conclave::gateway {

/// Gives every method of etcd's services to `services`. `context` and `sessions` outlive the calls.
void add_methods(grpc::Services& services, const CallContext& context, StreamSessions& sessions);

}  // namespace conclave::gateway
