#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <set>

#include "conclave/grpc/coroutine.hpp"
#include "conclave/grpc/services.hpp"
#include "grpc/health/v1/health.pb.h"
#include "grpc/reflection/v1/reflection.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"

namespace conclave::grpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;

using ::grpc::health::v1::HealthCheckRequest;
using ::grpc::health::v1::HealthCheckResponse;

/// Returns the status of the requested service. Finishes the call if the request cannot be parsed.
std::optional<HealthCheckResponse::ServingStatus> health_of(const CallPtr& call, const std::string& request) {
  HealthCheckRequest query;
  if (query.ParseFromString(request)) {
    return query.service().empty() ? HealthCheckResponse::SERVING : HealthCheckResponse::SERVICE_UNKNOWN;
  }
  call->finish({Code::internal, "grpc: failed to unmarshal the received message"});
  return {};
}

std::string health_response(HealthCheckResponse::ServingStatus status) {
  HealthCheckResponse response;
  response.set_status(status);
  return response.SerializeAsString();
}

/// The next request is not read while this many response bytes are queued.
constexpr std::size_t reflection_queue_bytes_max = 1024 * 1024;

/// Adds a file after its dependencies, each file once.
template <class Response>
void add_file(const FileDescriptor& file, std::set<const FileDescriptor*>& seen, Response& to) {
  if (!seen.insert(&file).second) return;
  for (int i = 0; i < file.dependency_count(); ++i) add_file(*file.dependency(i), seen, to);
  google::protobuf::FileDescriptorProto described;
  file.CopyTo(&described);
  to.add_file_descriptor_proto(described.SerializeAsString());
}

template <class Response>
void set_error(Code code, const std::string& text, Response& response) {
  response.mutable_error_response()->set_error_code(static_cast<int>(code));
  response.mutable_error_response()->set_error_message(text);
}

template <class Response>
void describe_file(const FileDescriptor* file, const std::string& query, Response& response) {
  if (file == nullptr) return set_error(Code::not_found, "unknown file or symbol: " + query, response);
  std::set<const FileDescriptor*> seen;
  add_file(*file, seen, *response.mutable_file_descriptor_response());
}

/// Serves both versions, which differ only in their package name.
template <class Request, class Response>
Response reflect(const Services& services, const Request& query) {
  const DescriptorPool& pool = *DescriptorPool::generated_pool();
  Response response;
  response.set_valid_host(query.host());
  *response.mutable_original_request() = query;
  if (query.message_request_case() == Request::kListServices) {
    for (const std::string& name : services.names()) response.mutable_list_services_response()->add_service()->set_name(name);
  } else if (query.message_request_case() == Request::kFileByFilename) {
    describe_file(pool.FindFileByName(query.file_by_filename()), query.file_by_filename(), response);
  } else if (query.message_request_case() == Request::kFileContainingSymbol) {
    describe_file(pool.FindFileContainingSymbol(query.file_containing_symbol()), query.file_containing_symbol(), response);
  } else {
    set_error(Code::not_found, "this server has no protobuf extensions", response);  // proto3 has none
  }
  return response;
}

template <class Request, class Response>
asio::awaitable<Status> reflect_all(const Services& services, CallPtr call) {
  while (true) {
    const auto message = co_await read(call);
    if (!message.has_value() || !message->has_value()) co_return Status{};
    Request query;
    if (!query.ParseFromString(**message)) co_return Status{Code::internal, "grpc: failed to unmarshal the received message"};
    call->write(reflect<Request, Response>(services, query).SerializeAsString());
    co_await queued_below(call, reflection_queue_bytes_max);
  }
}

}  // namespace

void add_health(Services& services) {
  services.unary("/grpc.health.v1.Health/Check", [](const CallPtr& call, const std::string& request) {
    const auto status = health_of(call, request);
    if (!status) return;
    if (*status != HealthCheckResponse::SERVING) return call->finish({Code::not_found, "unknown service"});
    call->reply(health_response(*status));
  });
  services.server_stream("/grpc.health.v1.Health/Watch", [](const CallPtr& call, const std::string& request) {
    const auto status = health_of(call, request);
    if (!status || !call->write(health_response(*status))) return;
    // The status never changes, so this callback keeps the call alive until the client leaves.
    call->on_gone([call] {});
  });
}

void add_reflection(Services& services, asio::io_context& io) {
  namespace v1 = ::grpc::reflection::v1;
  namespace v1alpha = ::grpc::reflection::v1alpha;
  services.bidi_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", as_handler(io, [&services](CallPtr call) {
                         return reflect_all<v1::ServerReflectionRequest, v1::ServerReflectionResponse>(services, std::move(call));
                       }));
  services.bidi_stream("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", as_handler(io, [&services](CallPtr call) {
                         return reflect_all<v1alpha::ServerReflectionRequest, v1alpha::ServerReflectionResponse>(services,
                                                                                                                 std::move(call));
                       }));
}

}  // namespace conclave::grpc
