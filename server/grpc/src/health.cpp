#include <memory>

#include "conclave/grpc/standard.hpp"
#include "grpc/health/v1/health.pb.h"

namespace conclave::grpc {
namespace {

using ::grpc::health::v1::HealthCheckRequest;
using ::grpc::health::v1::HealthCheckResponse;

/// The status of a name; finishes the call if the request cannot be read.
std::optional<HealthCheckResponse::ServingStatus> health_of(const CallPtr& call, const std::string& request) {
  HealthCheckRequest asked;
  if (asked.ParseFromString(request)) {
    return asked.service().empty() ? HealthCheckResponse::SERVING : HealthCheckResponse::SERVICE_UNKNOWN;
  }
  call->finish({Code::internal, "grpc: failed to unmarshal the received message"});
  return {};
}

std::string health_answer(HealthCheckResponse::ServingStatus status) {
  HealthCheckResponse answer;
  answer.set_status(status);
  return answer.SerializeAsString();
}

}  // namespace

void add_health(Services& services) {
  services.unary("/grpc.health.v1.Health/Check", [](const CallPtr& call, const std::string& request) {
    const auto status = health_of(call, request);
    if (!status) return;
    if (*status != HealthCheckResponse::SERVING) return call->finish({Code::not_found, "unknown service"});
    call->reply(health_answer(*status));
  });
  services.server_stream("/grpc.health.v1.Health/Watch", [](const CallPtr& call, const std::string& request) {
    const auto status = health_of(call, request);
    if (!status || !call->write(health_answer(*status))) return;
    // It never changes: the call stays until the client goes, kept by what waits for that.
    call->on_gone([call] {});
  });
}

}  // namespace conclave::grpc
