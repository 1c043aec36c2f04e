#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <set>

#include "conclave/grpc/coroutine.hpp"
#include "conclave/grpc/standard.hpp"
#include "grpc/reflection/v1/reflection.pb.h"
#include "grpc/reflection/v1alpha/reflection.pb.h"

namespace conclave::grpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;

/// Of answers that the client has not taken, before the next request is looked at.
constexpr std::size_t reflection_queue_bytes_max = 1024 * 1024;

/// A file behind those that it needs, each once.
template <class Response>
void add_file(const FileDescriptor& file, std::set<const FileDescriptor*>& seen, Response& to) {
  if (!seen.insert(&file).second) return;
  for (int i = 0; i < file.dependency_count(); ++i) add_file(*file.dependency(i), seen, to);
  google::protobuf::FileDescriptorProto described;
  file.CopyTo(&described);
  to.add_file_descriptor_proto(described.SerializeAsString());
}

template <class Response>
void refuse_reflection(Code code, const std::string& text, Response& answer) {
  answer.mutable_error_response()->set_error_code(static_cast<int>(code));
  answer.mutable_error_response()->set_error_message(text);
}

template <class Response>
void answer_file(const FileDescriptor* file, const std::string& asked, Response& answer) {
  if (file == nullptr) return refuse_reflection(Code::not_found, "not known: " + asked, answer);
  std::set<const FileDescriptor*> seen;
  add_file(*file, seen, *answer.mutable_file_descriptor_response());
}

/// The versions differ in their names alone.
template <class Request, class Response>
Response reflect(const Services& services, const Request& asked) {
  const DescriptorPool& pool = *DescriptorPool::generated_pool();
  Response answer;
  answer.set_valid_host(asked.host());
  *answer.mutable_original_request() = asked;
  if (asked.message_request_case() == Request::kListServices) {
    for (const std::string& name : services.names()) answer.mutable_list_services_response()->add_service()->set_name(name);
  } else if (asked.message_request_case() == Request::kFileByFilename) {
    answer_file(pool.FindFileByName(asked.file_by_filename()), asked.file_by_filename(), answer);
  } else if (asked.message_request_case() == Request::kFileContainingSymbol) {
    answer_file(pool.FindFileContainingSymbol(asked.file_containing_symbol()), asked.file_containing_symbol(), answer);
  } else {
    refuse_reflection(Code::not_found, "there are no extensions", answer);  // proto3 has none
  }
  return answer;
}

template <class Request, class Response>
asio::awaitable<Status> reflect_all(const Services& services, CallPtr call) {
  while (true) {
    const auto message = co_await read(call);
    if (!message.has_value() || !message->has_value()) co_return Status{};
    Request asked;
    if (!asked.ParseFromString(**message)) co_return Status{Code::internal, "grpc: failed to unmarshal the received message"};
    call->write(reflect<Request, Response>(services, asked).SerializeAsString());
    co_await queued_below(call, reflection_queue_bytes_max);
  }
}

}  // namespace

void add_reflection(Services& services, asio::io_context& io) {
  namespace v1 = ::grpc::reflection::v1;
  namespace v1alpha = ::grpc::reflection::v1alpha;
  services.both_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", as_handler(io, [&services](CallPtr call) {
                         return reflect_all<v1::ServerReflectionRequest, v1::ServerReflectionResponse>(services, std::move(call));
                       }));
  services.both_stream("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", as_handler(io, [&services](CallPtr call) {
                         return reflect_all<v1alpha::ServerReflectionRequest, v1alpha::ServerReflectionResponse>(services,
                                                                                                                 std::move(call));
                       }));
}

}  // namespace conclave::grpc
