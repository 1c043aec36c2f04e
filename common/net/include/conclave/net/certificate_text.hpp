#pragma once

#include <openssl/x509.h>

#include <string>

/// Parts of certificates for messages. Names are untrusted input, so they are shortened and have no control characters.
namespace conclave::net {

/// "the certificate of CN=n1"
[[nodiscard]] std::string certificate_text(const X509* certificate);
/// The hosts that a certificate is for: "DNS:localhost, IP Address:127.0.0.1".
[[nodiscard]] std::string hosts_text(X509* certificate);
[[nodiscard]] std::string time_text(const ASN1_TIME* time);
/// Which certificate failed a verification, and why.
[[nodiscard]] std::string why_refused(X509_STORE_CTX* store);

}  // namespace conclave::net
