#include "conclave/scheduler_http/login.hpp"

#include "conclave/base/assert.hpp"
#include "conclave/base/base64.hpp"

namespace conclave::scheduler::api {

std::optional<Credentials> credentials_of(const http::RequestHead& head) {
  constexpr std::string_view scheme = "Basic ";
  const std::string_view header = head.fields.get("Authorization");
  if (!http::same_text(header.substr(0, scheme.size()), scheme)) return std::nullopt;
  const std::string both = from_base64(header.substr(scheme.size())).value_or("");
  const std::size_t colon = both.find(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == both.size()) return std::nullopt;
  return Credentials{both.substr(0, colon), both.substr(colon + 1)};
}

Admission admission_of(const LoginPolicy& policy, AccessControl access) {
  CONCLAVE_ASSERT(policy.is_required || policy.callers != Callers::anybody);
  switch (access) {
    case AccessControl::unknown: return policy.is_required ? Admission::not_yet : Admission::own_user;
    case AccessControl::off: return policy.callers == Callers::anybody ? Admission::nobody : Admission::own_user;
    case AccessControl::knows_the_api: return policy.is_required ? Admission::login : Admission::own_user;
    // A named user that is refused is a fault to repair, and callers are told so.
    case AccessControl::refuses_the_api: return policy.is_required || !policy.names_user ? Admission::login : Admission::own_user;
  }
  return Admission::not_yet;
}

}  // namespace conclave::scheduler::api
