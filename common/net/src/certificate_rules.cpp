#include "certificate_rules.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "conclave/net/known_certificates.hpp"
#include "conclave/net/tls_context.hpp"

namespace conclave::net {
namespace {

std::optional<std::string> utf8_of(const ASN1_STRING* encoded) {
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, encoded);
  if (size < 0) return std::nullopt;
  std::string name(text, text + size);
  OPENSSL_free(text);
  return name;
}

bool is_valid_for(X509* certificate, const std::string& host) {
  if (is_address(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  if (host.starts_with('.')) return false;  // OpenSSL would read it as any host of that domain
  constexpr unsigned int flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  return X509_check_host(certificate, host.c_str(), host.size(), flags, nullptr) == 1;
}

bool lists_key(X509_CRL* list, const X509* certificate) {
  const std::unique_ptr<ASN1_INTEGER, decltype(&ASN1_INTEGER_free)> serial(
      s2i_ASN1_INTEGER(nullptr, ("0x" + serial_for_key(key_id(certificate))).c_str()), ASN1_INTEGER_free);
  return serial == nullptr || X509_CRL_get0_by_serial(list, nullptr, serial.get()) != 0;  // without memory, refuse
}

}  // namespace

std::vector<const ASN1_STRING*> common_names(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  std::vector<const ASN1_STRING*> names;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;)
    names.push_back(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  return names;
}

Result<CertificateRules> CertificateRules::load(const TlsRules& rules) {
  CertificateRules loaded;
  loaded.rules_ = rules;
  if (rules.crl_file.empty()) return loaded;
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(rules.crl_file.c_str(), "rb"), BIO_free);
  if (file == nullptr) return fail(Errc::io_error, "the file is not readable");
  ERR_clear_error();
  while (X509_CRL* list = PEM_read_bio_X509_CRL(file.get(), nullptr, nullptr, nullptr))
    loaded.lists_.emplace_back(list, X509_CRL_free);
  // A file that is cut off in its second list must not pass for one that has only the first.
  bool whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  if (loaded.lists_.empty() && BIO_ctrl(file.get(), BIO_CTRL_RESET, 0, nullptr) == 0) {
    if (X509_CRL* list = d2i_X509_CRL_bio(file.get(), nullptr)) loaded.lists_.emplace_back(list, X509_CRL_free);
    char next = 0;
    whole = BIO_read(file.get(), &next, 1) <= 0;
  }
  ERR_clear_error();
  if (loaded.lists_.empty()) return fail(Errc::io_error, "the file has no revocation list in PEM or DER");
  if (!whole) return fail(Errc::io_error, "the file is incomplete or damaged");
  return loaded;
}

// OpenSSL's own check would reject everybody once a list has expired, and the certificates of every authority without a list. etcd
// compares serial numbers only, and its operators' files are made for that. But an authority's number may equal that of a
// certificate that it has issued, so only a list of its own issuer revokes it.
bool CertificateRules::is_revoked(const X509* certificate, int depth) const {
  return std::ranges::any_of(lists_, [certificate, depth](const CrlPtr& list) {
    if (depth > 0 && X509_NAME_cmp(X509_CRL_get_issuer(list.get()), X509_get_issuer_name(certificate)) != 0) return false;
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_serial(list.get(), &entry, X509_get0_serialNumber(certificate)) != 0;
  });
}

bool has_purpose(X509* certificate, bool of_server) {
  const std::uint32_t wanted = of_server ? XKU_SSL_SERVER | XKU_ANYEKU : XKU_SSL_CLIENT | XKU_ANYEKU;
  return (X509_get_extended_key_usage(certificate) & wanted) != 0;  // all bits are set without the extension
}

std::optional<CertificateRules::Violation> CertificateRules::check_sent(X509* certificate, bool by_client) const {
  if (rules_.strict_as_etcd && by_client && is_revoked(certificate, 0))
    return Violation{X509_V_ERR_CERT_REVOKED, "has a serial number that is listed in " + rules_.crl_file};
  return check(certificate, 1);
}

std::optional<CertificateRules::Violation> CertificateRules::check(X509* certificate, int depth) const {
  const auto has_key = [certificate](const CrlPtr& list) { return lists_key(list.get(), certificate); };
  if (depth == 0 && (is_revoked_for_good(certificate) || std::ranges::any_of(lists_, has_key)))
    return Violation{X509_V_ERR_CERT_REVOKED, "is revoked by `conclavectl setup revoke`"};
  const bool is_root = depth > 0 && (X509_get_extension_flags(certificate) & EXFLAG_SS) != 0;  // no list revokes one
  if (!is_root && is_revoked(certificate, depth)) return Violation{X509_V_ERR_CERT_REVOKED, "is revoked by " + rules_.crl_file};
  if (depth > 0) return std::nullopt;
  if (const auto& names = rules_.allowed_common_names; !names.empty()) {
    const auto own = common_names(certificate);
    // Otherwise one name could admit a client that logs in under another.
    if (own.size() > 1) return Violation{X509_V_ERR_CERT_REJECTED, "has several common names"};
    const auto name = own.empty() ? std::nullopt : utf8_of(own.front());
    if (!name || std::ranges::find(names, *name) == names.end())
      return Violation{X509_V_ERR_CERT_REJECTED, "has none of the allowed common names"};
  }
  const auto& hosts = rules_.allowed_hosts;
  if (!hosts.empty() && std::ranges::none_of(hosts, [&](const std::string& host) { return is_valid_for(certificate, host); }))
    return Violation{X509_V_ERR_CERT_REJECTED, "is valid for none of the allowed host names"};
  return std::nullopt;
}

}  // namespace conclave::net
