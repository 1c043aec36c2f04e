#include "refused_certificate.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string>

#include "conclave/net/tls_context.hpp"

namespace conclave::net {
namespace {

/// A stranger chose the names in a certificate: no more than this of them goes into a line.
constexpr std::size_t name_bytes_max = 200;

using BioPtr = std::unique_ptr<BIO, decltype(&BIO_free)>;

std::string text_of(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  std::string text(data, static_cast<std::size_t>(std::max(size, 0L)));
  if (text.size() > name_bytes_max) text = text.substr(0, name_bytes_max) + "...";
  std::replace_if(
      text.begin(), text.end(), [](char byte) { return static_cast<unsigned char>(byte) < ' ' || byte == '\x7f'; }, ' ');
  return text;
}

std::string name_text(const X509_NAME* name) {
  const BioPtr bio(BIO_new(BIO_s_mem()), BIO_free);
  if (bio == nullptr) return {};
  X509_NAME_print_ex(bio.get(), name, 0, XN_FLAG_RFC2253);
  return text_of(bio.get());
}

std::string time_text(const ASN1_TIME* time) {
  const BioPtr bio(BIO_new(BIO_s_mem()), BIO_free);
  if (bio == nullptr) return {};
  ASN1_TIME_print_ex(bio.get(), time, ASN1_DTFLGS_ISO8601);
  return text_of(bio.get());
}

/// The hosts that a certificate is for: "DNS:localhost, IP Address:127.0.0.1".
std::string hosts_text(X509* certificate) {
  const int at = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
  const BioPtr bio(BIO_new(BIO_s_mem()), BIO_free);
  if (at < 0 || bio == nullptr || X509V3_EXT_print(bio.get(), X509_get_ext(certificate, at), 0, 0) != 1) return "no host";
  return text_of(bio.get());
}

std::string why_refused(X509_STORE_CTX* store) {
  X509* certificate = X509_STORE_CTX_get_current_cert(store);
  const int verdict = X509_STORE_CTX_get_error(store);
  if (certificate == nullptr) return X509_verify_cert_error_string(verdict);
  const std::string whose = "the certificate of " + name_text(X509_get_subject_name(certificate)) + " ";
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED: return whose + "has expired, on " + time_text(X509_get0_notAfter(certificate));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return whose + "is not valid before " + time_text(X509_get0_notBefore(certificate)) + ", by the clock here";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH: return whose + "is for another host: " + hosts_text(certificate);
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return "the certificate of " + name_text(X509_get_subject_name(X509_STORE_CTX_get0_cert(store))) +
             " comes from an authority that is not trusted here: " + name_text(X509_get_issuer_name(certificate));
    default: return whose + "is refused: " + X509_verify_cert_error_string(verdict);
  }
}

void free_text(void*, void* text, CRYPTO_EX_DATA*, int, long, void*) { delete static_cast<std::string*>(text); }

/// Where a connection keeps the text.
int slot() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, free_text);
  return index;
}

/// What the other side said about the certificate that we showed; NULL: it said something else.
const char* objection(int reason) {
  switch (reason) {
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: return "the other side says that the certificate it was shown has expired";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA: return "the other side does not trust the authority of the certificate it was shown";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED: return "the other side says that the certificate it was shown is revoked";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return "the other side refuses the certificate it was shown: it is not valid yet, or for another host or use";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return "the other side demands a certificate";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return "the other side shows no certificate";
    case SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL: return "the other side speaks another protocol at this port";
    case SSL_R_HTTP_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER: return "the other side does not speak TLS at this port";
    default: return nullptr;
  }
}

}  // namespace

int remember_refused_certificate(int accepted, X509_STORE_CTX* store) {
  if (accepted == 1) return accepted;
  auto* ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (ssl == nullptr) return accepted;
  delete static_cast<std::string*>(SSL_get_ex_data(ssl, slot()));
  SSL_set_ex_data(ssl, slot(), new std::string(why_refused(store)));
  return accepted;
}

std::string tls_failure(SSL* ssl, unsigned long code) {
  const auto* refused = static_cast<const std::string*>(SSL_get_ex_data(ssl, slot()));
  if (refused != nullptr) return *refused;
  if (ERR_GET_LIB(code) == ERR_LIB_SSL)
    if (const char* said = objection(ERR_GET_REASON(code))) return said;
  const char* reason = code == 0 || ERR_SYSTEM_ERROR(code) ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "TLS failed" : reason;
}

}  // namespace conclave::net
