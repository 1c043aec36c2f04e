#include "handshake_rules.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <string>

#include "conclave/net/cipher_suites.hpp"

namespace conclave::net {
namespace {

constexpr std::array<std::string_view, 3> tls13_suites = {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
                                                          "TLS_CHACHA20_POLY1305_SHA256"};
constexpr std::array<std::string_view, 22> tls12_suites = {
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_RC4_128_SHA",
};

/// Go's older names of the ChaCha20 suites lack the hash.
std::string iana_name(std::string_view name) { return std::string(name) + (name.ends_with("_POLY1305") ? "_SHA256" : ""); }

bool is_tls13_suite(const std::string& name) { return std::ranges::find(tls13_suites, name) != tls13_suites.end(); }

int protocol_number(TlsVersion version) { return version == TlsVersion::tls1_2 ? TLS1_2_VERSION : TLS1_3_VERSION; }

}  // namespace

bool is_cipher_suite(std::string_view name) {
  const std::string full = iana_name(name);
  return is_tls13_suite(full) || std::ranges::find(tls12_suites, full) != tls12_suites.end();
}

Result<void> restrict_handshakes(SSL_CTX* context, const TlsRules& rules) {
  std::string tls12;
  std::string tls13;
  for (const std::string& given : rules.cipher_suites) {
    if (!is_cipher_suite(given)) return fail(Errc::invalid_argument, "unknown cipher suite '" + given + "'");
    const std::string name = iana_name(given);
    std::string& list = is_tls13_suite(name) ? tls13 : tls12;
    const std::string in_openssl = OPENSSL_cipher_name(name.c_str());
    if (in_openssl != "(NONE)") list += (list.empty() ? "" : ":") + in_openssl;
  }
  // A list without a usable suite of TLS 1.2 turns that version off, because OpenSSL would otherwise keep its defaults.
  const bool has_tls12 = rules.cipher_suites.empty() || (!tls12.empty() && SSL_CTX_set_cipher_list(context, tls12.c_str()) == 1);
  const bool has_tls13 = tls13.empty() || SSL_CTX_set_ciphersuites(context, tls13.c_str()) == 1;
  ERR_clear_error();
  if (!has_tls12 && tls13.empty()) return fail(Errc::invalid_argument, "OpenSSL supports none of the listed cipher suites");
  const TlsVersion lowest = has_tls12 ? rules.version_min : TlsVersion::tls1_3;
  const TlsVersion highest = has_tls13 ? rules.version_max : TlsVersion::tls1_2;
  if (lowest > highest) return fail(Errc::invalid_argument, "none of the listed cipher suites belongs to an allowed TLS version");
  if (SSL_CTX_set_min_proto_version(context, protocol_number(lowest)) != 1 ||
      SSL_CTX_set_max_proto_version(context, protocol_number(highest)) != 1)
    return fail(Errc::internal, "OpenSSL does not support the allowed TLS versions");
  return {};
}

}  // namespace conclave::net
