#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace conclave::transport {

/// One certificate that a member presents or trusts.
struct CertificateExpiry {
  std::string port;     ///< "client" or "peer"
  std::string kind;     ///< "leaf": the member's own; "chain": presented with it; "ca": trusted; "connected": a client's
  std::string subject;  ///< as in RFC 2253, which escapes all but ASCII
  std::string serial;   ///< hexadecimal
  std::int64_t not_after_unix_seconds = 0;

  auto operator<=>(const CertificateExpiry&) const = default;
};

}  // namespace conclave::transport
