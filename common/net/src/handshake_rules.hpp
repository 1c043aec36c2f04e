#pragma once

#include <openssl/ssl.h>

#include "conclave/base/result.hpp"
#include "conclave/base/tls_rules.hpp"

namespace conclave::net {

/// Restricts `context` to the TLS versions and cipher suites of `rules`. Suites that this OpenSSL lacks, such as those with RC4,
/// are left out. Errors: invalid_argument for an unknown suite, or if no handshake could succeed.
[[nodiscard]] Result<void> restrict_handshakes(SSL_CTX* context, const TlsRules& rules);

}  // namespace conclave::net
