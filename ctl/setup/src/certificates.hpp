#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "conclave/base/result.hpp"

/// Keys (ECDSA on P-256), certificates and revocation lists, all as PEM text.
namespace conclave::setup {

struct Authority {
  std::string key, certificate;
};
struct Subject {
  std::string common_name;
  std::string holder;  ///< the machine or user; it becomes the organizational unit, which error messages show
  std::string host{};  ///< separated by commas; empty: the certificate is valid only for a client
};

[[nodiscard]] std::string random_hex(std::size_t bytes);
[[nodiscard]] std::string new_key();
/// A certificate for ten years.
[[nodiscard]] Result<std::string> self_sign(const std::string& key, const std::string& name);
/// Fails if the key is not the authority's, or if the certificate would outlast the authority.
[[nodiscard]] Result<std::string> issue(const Authority& authority, const std::string& key, const Subject& subject,
                                        std::int64_t expires_at);
/// `revoked` has the time of each revocation, by serial number.
[[nodiscard]] Result<std::string> revocation_list(const Authority& authority, const std::map<std::string, std::int64_t>& revoked);
/// In hexadecimal; empty unless `certificate` belongs to `key`.
[[nodiscard]] std::string serial_of(const std::string& certificate, const std::string& key);

struct CertificateFacts {
  std::string serial, key;  ///< the ids by which members refuse it
  std::int64_t valid_from = 0, expires_at = 0;
};
/// Empty for any other text.
[[nodiscard]] CertificateFacts facts_of(const std::string& certificate);
/// The serial numbers in all revocation lists of the text.
[[nodiscard]] std::set<std::string> serials_in(const std::string& lists);

/// Empty if the key is damaged.
[[nodiscard]] std::string signature_of(const std::string& text, const std::string& key);
/// Whether the key of one of the `certificates` has signed the text.
[[nodiscard]] bool is_signed(const std::string& text, const std::string& signature, const std::string& certificates);

[[nodiscard]] bool is_ip_address(const std::string& host);

}  // namespace conclave::setup
