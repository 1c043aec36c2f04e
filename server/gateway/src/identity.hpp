#pragma once

#include <compare>
#include <string>

namespace conclave::http {
struct Request;
}
namespace conclave::grpc {
class Call;
}

namespace conclave::gateway {

/// Whose request it is, as far as the request says; what that is worth, the engine decides.
struct Identity {
  std::string certificate;   ///< common name of the one that the client showed and that was verified, or empty
  std::string token;         ///< of an earlier login, or empty
  std::string address;       ///< the client's, for people
  bool member = false;       ///< the member itself asks: nothing is asked back
  bool whole_store = false;  ///< keys are not confined to the user's home
  auto operator<=>(const Identity&) const = default;
  [[nodiscard]] bool is_named() const { return !certificate.empty() || !token.empty(); }
};

/// With the token from `Authorization`, where etcd's clients put it, with or without `Bearer` before it.
[[nodiscard]] Identity identity_of(const http::Request& request);
/// With the token from the metadata `token`, or else `authorization`.
[[nodiscard]] Identity identity_of(const grpc::Call& call);
/// For what a member does by itself.
[[nodiscard]] inline Identity identity_of_member() { return {{}, {}, {}, true}; }

}  // namespace conclave::gateway
