#include "tls.hpp"

#include <openssl/x509v3.h>

#include <algorithm>

#include "conclave/protocol/limits.hpp"

namespace conclave::transport {
namespace {

constexpr const char* protocol_name =
    "\x0a"
    "conclave/1";
constexpr unsigned int host_name_rules = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;

int verify_mode(const TlsFiles& files, TlsPolicy policy) {
  if (files.trusted_ca_file.empty()) return SSL_VERIFY_NONE;
  return SSL_VERIFY_PEER | (policy == TlsPolicy::clients ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT);
}

}  // namespace

Result<std::unique_ptr<net::TlsContext>> open_tls(const TlsFiles& files, TlsPolicy policy, LogSink& log, Counters& counters) {
  net::TlsSettings settings;
  settings.cert_file = files.cert_file;
  settings.key_file = files.key_file;
  settings.ca_file = files.trusted_ca_file;
  settings.protocols = protocol_name;
  settings.verify_mode = verify_mode(files, policy);
  settings.host_name_rules = host_name_rules;
  settings.rules = files.rules;
  settings.reloaded = [file = files.cert_file, &log, &counters](const Result<void>& outcome) {
    if (!outcome) return report_failed_reload(outcome.error(), log, counters);
    ++counters.certificates_loaded;
    log.info("certificates reloaded", {{"file", file}});
  };
  auto context = net::TlsContext::open(std::move(settings));
  if (context) ++counters.certificates_loaded;
  return context;
}

void report_failed_reload(const Error& why, LogSink& log, Counters& counters) {
  ++counters.certificates_failed;
  log.error("certificates not reloaded, the old ones stay in force", {{"why", why.context}});
}

std::string verified_common_name(SSL* ssl) {
  const ASN1_STRING* user = net::user_in_certificate(ssl);
  if (user == nullptr) return {};
  const unsigned char* bytes = ASN1_STRING_get0_data(user);
  const auto size = static_cast<std::size_t>(ASN1_STRING_length(user));
  return {bytes, bytes + std::min<std::size_t>(size, protocol::identity_bytes_max - 1)};
}

bool may_be_peer_at(SSL* ssl, const std::string& host, const TlsFiles& own) {
  if (own.trusted_ca_file.empty()) return true;
  X509* certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr) return false;
  if (!own.client_cert_file.empty() && X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0) return true;
  return names_host(certificate, host);
}

bool names_host(X509* certificate, const std::string& host) {
  if (net::is_address(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  return X509_check_host(certificate, host.c_str(), host.size(), host_name_rules, nullptr) == 1;
}

}  // namespace conclave::transport
