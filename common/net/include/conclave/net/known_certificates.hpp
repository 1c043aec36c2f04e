#pragma once

#include <openssl/ssl.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

/// What a process knows of other parties' certificates, on all its ports and across their reloads. Thread-safe.
namespace conclave::net {

/// The two ids of a certificate, in lower-case hexadecimal. That of its key stays the same through renewals.
[[nodiscard]] std::string serial_id(const X509* certificate);
[[nodiscard]] std::string key_id(const X509* certificate);
/// The serial number under which a revocation list names a key, and with it all certificates that the key may ever get.
[[nodiscard]] std::string serial_for_key(const std::string& id);

/// From now on every TlsContext refuses the certificates with this id, and revocation_of() names their connections.
void revoke_for_good(std::string id);
[[nodiscard]] bool is_revoked_for_good(const X509* certificate);
[[nodiscard]] std::size_t revoked_for_good_count();

/// Lists the certificate of an accepted connection for as long as `ssl` lives. Does nothing before the end of the handshake, or
/// twice.
void note_connected(SSL* ssl);
/// Each one once.
[[nodiscard]] std::vector<std::shared_ptr<const X509>> connected_certificates();

}  // namespace conclave::net
