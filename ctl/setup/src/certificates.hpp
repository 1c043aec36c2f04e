#pragma once

#include <cstdint>
#include <map>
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
  std::string host{};  ///< empty: the certificate is valid only for a client
};

[[nodiscard]] std::string random_hex(std::size_t bytes);
[[nodiscard]] std::string new_key();
/// A certificate for ten years.
[[nodiscard]] Result<std::string> self_sign(const std::string& key, const std::string& name);
/// Fails if the key is not the authority's, or if the certificate would outlast the authority.
[[nodiscard]] Result<std::string> issue(const Authority& authority, const std::string& key, const Subject& subject, int days);
/// `revoked` has the time of each revocation, by serial number.
[[nodiscard]] Result<std::string> revocation_list(const Authority& authority, const std::map<std::string, std::int64_t>& revoked);
/// In hexadecimal; empty unless `certificate` belongs to `key`.
[[nodiscard]] std::string serial_of(const std::string& certificate, const std::string& key);

[[nodiscard]] bool is_ip_address(const std::string& host);

}  // namespace conclave::setup
