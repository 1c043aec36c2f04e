#include "conclave/net/certificate_text.hpp"

#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>

#include "certificate_rules.hpp"

namespace conclave::net {
namespace {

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

}  // namespace

std::string certificate_text(const X509* certificate) {
  return "the certificate of " + name_text(X509_get_subject_name(certificate));
}

std::string time_text(const ASN1_TIME* time) {
  const BioPtr bio(BIO_new(BIO_s_mem()), BIO_free);
  if (bio == nullptr) return {};
  ASN1_TIME_print_ex(bio.get(), time, ASN1_DTFLGS_ISO8601);
  return text_of(bio.get());
}

std::string hosts_text(X509* certificate) {
  const int at = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
  const BioPtr bio(BIO_new(BIO_s_mem()), BIO_free);
  if (at < 0 || bio == nullptr || X509V3_EXT_print(bio.get(), X509_get_ext(certificate, at), 0, 0) != 1)
    return "(no subject alternative name)";
  return text_of(bio.get());
}

std::string why_refused(X509_STORE_CTX* store) {
  X509* certificate = X509_STORE_CTX_get_current_cert(store);
  const int verdict = X509_STORE_CTX_get_error(store);
  if (certificate == nullptr) return X509_verify_cert_error_string(verdict);
  const std::string whose = certificate_text(certificate) + " ";
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED: return whose + "expired on " + time_text(X509_get0_notAfter(certificate));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return whose + "is not valid before " + time_text(X509_get0_notBefore(certificate)) + ", according to this machine's clock";
    case X509_V_ERR_INVALID_PURPOSE:
      return whose + "has an unsuitable purpose: its extended key usage lacks " +
             (has_purpose(certificate, false) ? "serverAuth" : "clientAuth");
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH: return whose + "is for another host: " + hosts_text(certificate);
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return certificate_text(X509_STORE_CTX_get0_cert(store)) +
             " is signed by an untrusted certificate authority: " + name_text(X509_get_issuer_name(certificate));
    default: return whose + "was rejected: " + X509_verify_cert_error_string(verdict);
  }
}

}  // namespace conclave::net
