#include "identity.hpp"

#include <string_view>

#include "calls.hpp"
#include "conclave/base/base64.hpp"
#include "conclave/grpc/call.hpp"
#include "conclave/http/exchange.hpp"

namespace conclave::gateway {
namespace {

std::string without_scheme(std::string_view text) {
  constexpr std::string_view scheme = "Bearer ";
  const bool named = text.size() > scheme.size() && http::same_text(text.substr(0, scheme.size()), scheme);
  return std::string(named ? text.substr(scheme.size()) : text);
}

/// fetch() and proxies join repeated headers with commas, which a key may contain too.
void split_guards(std::string_view text, std::vector<std::string>& guards) {
  std::size_t begin = 0;
  for (std::size_t comma = text.find(','); comma != std::string_view::npos; comma = text.find(',', comma + 1)) {
    const std::size_t next = std::min(text.find_first_not_of(' ', comma + 1), text.size());
    if (!parse_guard(text.substr(next))) continue;
    guards.emplace_back(text.substr(begin, comma - begin));
    begin = next;
  }
  guards.emplace_back(text.substr(begin));
}

/// gRPC allows only ASCII in metadata, unless its name ends in "-bin"; it is then in base64, with or without padding.
std::vector<std::string> guards_in(const http::Fields& fields) {
  std::vector<std::string> guards;
  for (const auto& [name, value] : fields.all()) {
    if (http::same_text(name, "conclave-guard") || http::same_text(name, "grpc-metadata-conclave-guard"))
      split_guards(value, guards);
    if (http::same_text(name, "conclave-guard-bin"))
      guards.push_back(from_base64(value + std::string((4 - value.size() % 4) % 4, '=')).value_or("?"));
  }
  return guards;
}

}  // namespace

Identity identity_of(const http::Request& request) {
  return {request.remote.common_name,
          without_scheme(request.head.fields.get("Authorization")),
          request.remote.address,
          false,
          false,
          guards_in(request.head.fields),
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
          guards_in(call.all_metadata()),
          call.all_metadata().get("hasleader") == "true",
          call.remote().port,
          0,
          true,
          !call.remote().in_reserve};
}

}  // namespace conclave::gateway
