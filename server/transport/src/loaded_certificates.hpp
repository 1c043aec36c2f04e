#pragma once

#include <string>
#include <vector>

#include "conclave/net/tls_context.hpp"
#include "conclave/transport/certificate_expiry.hpp"

namespace conclave::transport {

/// The certificates that a connection would get from `tls` now, so changed files are reloaded first. No two results have the same
/// kind, subject and serial number.
[[nodiscard]] std::vector<CertificateExpiry> loaded_certificates(net::TlsContext& tls, const std::string& port);

}  // namespace conclave::transport
