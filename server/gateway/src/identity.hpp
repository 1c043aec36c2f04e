#pragma once

#include <compare>
#include <string>
#include <tuple>
#include <vector>

namespace conclave::http {
struct Request;
}
namespace conclave::grpc {
class Call;
}

namespace conclave::gateway {

/// The credentials of a request. The engine verifies them.
struct Identity {
  std::string certificate;            ///< common name of the verified client certificate, or empty
  std::string token;                  ///< from an earlier login, or empty
  std::string address;                ///< the client's address, for logs
  bool member = false;                ///< an internal request, which needs no authentication
  bool whole_store = false;           ///< ignore the user's namespace
  std::vector<std::string> guards{};  ///< what it claims to hold, from `conclave-guard`; its writes fail otherwise
  bool needs_leader = false;          ///< `hasleader`: a member that has no leader fails the call, so that the client moves on
  /// Requests that differ only in the last two share a connection.
  auto operator<=>(const Identity& other) const {
    return std::tie(certificate, token, address, member, whole_store) <=>
           std::tie(other.certificate, other.token, other.address, other.member, other.whole_store);
  }
  [[nodiscard]] bool is_named() const { return !certificate.empty() || !token.empty(); }
};

/// Takes the token from the `Authorization` header, with or without "Bearer ".
[[nodiscard]] Identity identity_of(const http::Request& request);
/// Takes the token from the metadata `token`, or else `authorization`.
[[nodiscard]] Identity identity_of(const grpc::Call& call);
/// The identity of a member's internal requests.
[[nodiscard]] inline Identity identity_of_member() { return {{}, {}, {}, true}; }

}  // namespace conclave::gateway
