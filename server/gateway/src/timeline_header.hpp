#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/lineage.hpp"
#include "conclave/gateway_core/api_error.hpp"
#include "conclave/http_core/message.hpp"

namespace conclave::gateway {

/// HTTP has no handshake, so each request may name the cluster and timeline that it is meant for (docs/use/served-recipes.md).
inline constexpr const char* timeline_header = "Conclave-Timeline";
/// The response to such a request also tells the client, in milliseconds, how soon a silent leader is replaced.
inline constexpr const char* election_timeout_header = "Conclave-Election-Timeout";

/// No client of etcd sends that header, or calls a recipe.
[[nodiscard]] inline ErrorFields error_fields_for(const http::RequestHead& head) {
  const bool is_ours = head.fields.find(timeline_header) != nullptr || head.path.starts_with("/recipes/");
  return is_ours ? ErrorFields::conclave : ErrorFields::etcd;
}

/// The header's value in the response to such a request.
[[nodiscard]] std::string timeline_header_value(const Lineage& own);
/// Why a request with this header must not be applied. Code::failed_precondition: it is meant for another timeline.
[[nodiscard]] std::optional<ApiError> timeline_refusal(std::string_view expected, const Lineage& own);

}  // namespace conclave::gateway
