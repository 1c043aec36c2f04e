#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::transport {

/// What a member needs one of its certificates for.
struct CertificateUse {
  std::vector<std::string> hosts;  ///< that the member advertises for the port
  bool accepts = false;
  bool connects = false;
};

/// Whether `next` can do what `current` does: be valid now, for the same hosts and purposes, and by its own CA file. A flaw that
/// both have is no error, because a cluster may work with it, for example with separate authorities for servers and clients.
[[nodiscard]] Result<void> check_successor(SSL_CTX* current, SSL_CTX* next, const CertificateUse& use);

/// Whether the certificate of `current` is valid by its own CA file, and not by that of `next`.
[[nodiscard]] bool drops_own_authority(SSL_CTX* current, SSL_CTX* next);

/// "the certificate of NAME expires on TIME", for the own certificate and each authority above it that is overdue for renewal.
[[nodiscard]] std::vector<std::string> expiry_warnings(SSL_CTX* context);
[[nodiscard]] std::optional<std::string> expiry_warning(const X509* certificate);
/// The hundred certificates of connected clients that expire first. Short-lived ones of other CAs than setup's are left out: a
/// program renews them, and connections often outlast them.
[[nodiscard]] std::vector<std::shared_ptr<const X509>> watched_client_certificates();
/// Only for the choice of advice: any CA could have that name.
[[nodiscard]] bool is_from_setup(const X509* certificate);

}  // namespace conclave::transport
