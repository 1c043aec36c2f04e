#include "identity.hpp"

#include <string_view>

#include "conclave/grpc/call.hpp"
#include "conclave/http/exchange.hpp"

namespace conclave::gateway {
namespace {

std::string without_scheme(std::string_view text) {
  constexpr std::string_view scheme = "Bearer ";
  const bool named = text.size() > scheme.size() && http::same_text(text.substr(0, scheme.size()), scheme);
  return std::string(named ? text.substr(scheme.size()) : text);
}

}  // namespace

Identity identity_of(const http::Request& request) {
  return {request.remote.common_name,
          without_scheme(request.head.fields.get("Authorization")),
          request.remote.address,
          false,
          false,
          request_guards(request.head.fields, request.head.parameters),
          request.head.fields.get("Grpc-Metadata-hasleader") == "true",
          0,
          request.remote.port,
          false,
          !request.remote.in_reserve};
}

Identity identity_of(const grpc::Call& call) {
  const std::string* token = call.metadata("token");
  if (token == nullptr) token = call.metadata("authorization");
  return {call.remote().common_name,
          token == nullptr ? std::string() : without_scheme(*token),
          call.remote().address,
          false,
          false,
          request_guards(call.all_metadata()),
          call.all_metadata().get("hasleader") == "true",
          call.remote().port,
          0,
          true,
          !call.remote().in_reserve,
          call.metadata("client-api-version") != nullptr ? engine::ClientRepeats::refusals : engine::ClientRepeats::nothing};
}

}  // namespace conclave::gateway
