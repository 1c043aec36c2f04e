#include "loaded_certificates.hpp"

#include <openssl/x509.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <new>
#include <tuple>

#include "certificate_checks.hpp"

namespace conclave::transport {
namespace {

/// The text that `print` writes to a BIO.
template <class Print>
std::string printed_by(const Print& print) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), BIO_free);
  if (bio == nullptr) throw std::bad_alloc();
  print(bio.get());
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

/// Zero for a date that does not parse: no handshake accepts such a certificate, so it counts as expired.
std::int64_t not_after_of(const X509* certificate) {
  std::tm time{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) == 1 ? ::timegm(&time) : 0;
}

CertificateExpiry expiry_of(const X509* certificate, const std::string& port, const char* kind) {
  return {port, kind,
          printed_by([&](BIO* bio) { X509_NAME_print_ex(bio, X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253); }),
          printed_by([&](BIO* bio) { i2a_ASN1_INTEGER(bio, X509_get0_serialNumber(certificate)); }), not_after_of(certificate)};
}

}  // namespace

std::vector<CertificateExpiry> loaded_certificates(net::TlsContext& tls, const std::string& port) {
  const net::SslPtr ssl = tls.accepting();
  SSL_CTX* const context = SSL_get_SSL_CTX(ssl.get());
  std::vector<CertificateExpiry> found;
  if (const X509* const leaf = SSL_CTX_get0_certificate(context)) found.push_back(expiry_of(leaf, port, "leaf"));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) found.push_back(expiry_of(sk_X509_value(chain, i), port, "chain"));
  STACK_OF(X509_OBJECT)* const trusted = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(trusted); ++i) {
    const X509* const authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i));  // null for a revocation list
    if (authority != nullptr) found.push_back(expiry_of(authority, port, "ca"));
  }
  if (port == "client")
    for (const auto& client : watched_client_certificates()) found.push_back(expiry_of(client.get(), port, "connected"));
  // A file may hold a certificate twice. Of those that cannot be told apart, the first to expire stays.
  std::sort(found.begin(), found.end());
  const auto identity = [](const CertificateExpiry& one) { return std::tie(one.kind, one.subject, one.serial); };
  found.erase(std::ranges::unique(found, {}, identity).begin(), found.end());
  return found;
}

}  // namespace conclave::transport
