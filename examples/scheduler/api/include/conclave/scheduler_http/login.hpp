#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "conclave/http_core/message.hpp"

/// When the API asks for a login, and how a request gives one.
namespace conclave::scheduler::api {

/// A user of the cluster. Neither field is empty: a client without them would act as the API's own certificate.
struct Credentials {
  std::string user;
  std::string password;
  auto operator<=>(const Credentials&) const = default;
};
/// From `Authorization: Basic`; nothing if the header is missing or malformed.
[[nodiscard]] std::optional<Credentials> credentials_of(const http::RequestHead& head);

/// The cluster's access control, as the API's own client last saw it.
enum class AccessControl : std::uint8_t { unknown, off, knows_the_api, refuses_the_api };

/// Who can send a request that reaches the API.
enum class Callers : std::uint8_t {
  local,     ///< it listens on loopback
  verified,  ///< it demands a client certificate, or a proxy authenticates them
  anybody,   ///< only a login keeps strangers out
};

struct LoginPolicy {
  bool is_required = false;  ///< --require-login
  bool names_user = false;   ///< --user
  Callers callers = Callers::local;
};

enum class Admission : std::uint8_t {
  own_user,  ///< every caller has the rights of the API's own user
  login,     ///< every caller must log in, and has that user's rights
  not_yet,   ///< refuse: a login may be needed
  nobody,    ///< refuse: a login is needed, but the cluster cannot check one
};
/// An API that has a user of its own keeps serving as that user unless a login is required (decision 0207).
[[nodiscard]] Admission admission_of(const LoginPolicy& policy, AccessControl access);

}  // namespace conclave::scheduler::api
