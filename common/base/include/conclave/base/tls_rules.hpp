#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace conclave {

enum class TlsVersion : std::uint8_t { tls1_2, tls1_3 };

/// The user whom a verified certificate logs in. Of several common names, etcd takes the last.
enum class CertificateUser : std::uint8_t { first_common_name, last_common_name, none };

/// What one side of TLS demands beyond a certificate from a trusted authority. The defaults demand nothing more.
struct TlsRules {
  TlsVersion version_min = TlsVersion::tls1_2;
  TlsVersion version_max = TlsVersion::tls1_3;
  /// IANA names; empty: OpenSSL's defaults. TLS 1.3 keeps its defaults unless the list has one of its suites.
  std::vector<std::string> cipher_suites{};
  /// Certificate revocation lists, PEM or DER; empty: none. Certificates are matched by serial number.
  std::string crl_file{};
  std::vector<std::string> allowed_common_names{};  ///< the other side's only common name is one of them; empty: any
  std::vector<std::string> allowed_hosts{};         ///< it is valid for one of these names or addresses; empty: any
  CertificateUser user = CertificateUser::first_common_name;
  /// Also refuses what only etcd would: a version 3 root without basic constraints, and an authority that a client sent
  /// whose serial number is on another issuer's list.
  bool strict_as_etcd = false;

  bool operator==(const TlsRules&) const = default;
};

}  // namespace conclave
