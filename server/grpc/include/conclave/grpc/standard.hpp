#pragma once

#include <asio/io_context.hpp>

#include "conclave/grpc/services.hpp"

/// The services that programs expect of every gRPC server, whatever it is for.
namespace conclave::grpc {

/// grpc.health.v1.Health: who gets an answer is served. It knows one name, the empty one, as the servers of etcd do.
void add_health(Services& services);

/// Server reflection, by both names it has had: tells the services that `services` has when it is asked, and every message that was
/// compiled into the program. Both outlive the calls.
void add_reflection(Services& services, asio::io_context& io);

}  // namespace conclave::grpc
