#include "conclave/net/known_certificates.hpp"

#include <openssl/sha.h>

#include <atomic>
#include <mutex>
#include <new>
#include <set>

#include "conclave/base/hex.hpp"

namespace conclave::net {
namespace {

struct KnownCertificates {
  std::mutex mutex;
  std::set<std::string> revoked;
  std::atomic<std::size_t> revoked_count = 0;
  std::multiset<X509*> connected;  ///< each entry owns a reference
};

/// Never destroyed, because a connection may outlive main().
KnownCertificates& known_certificates() {
  static auto* const known = new KnownCertificates();
  return *known;
}

void forget_connected(void*, void* noted, CRYPTO_EX_DATA*, int, long, void*) {
  if (noted == nullptr) return;
  KnownCertificates& known = known_certificates();
  const std::scoped_lock lock(known.mutex);
  X509_free(known.connected.extract(static_cast<X509*>(noted)).value());
}

}  // namespace

std::string serial_id(const X509* certificate) {
  const ASN1_INTEGER* const serial = X509_get0_serialNumber(certificate);
  return to_hex(std::string(ASN1_STRING_get0_data(serial), ASN1_STRING_get0_data(serial) + ASN1_STRING_length(serial)));
}

std::string key_id(const X509* certificate) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  if (X509_pubkey_digest(certificate, EVP_sha256(), reinterpret_cast<unsigned char*>(digest.data()), nullptr) != 1)
    throw std::bad_alloc();
  return to_hex(digest);
}

// RFC 5280 allows 20 bytes. The first keeps the number positive, and free of leading zeros.
std::string serial_for_key(const std::string& id) { return "6b" + id.substr(0, 38); }

void revoke_for_good(std::string id) {
  KnownCertificates& known = known_certificates();
  const std::scoped_lock lock(known.mutex);
  known.revoked.insert(std::move(id));
  known.revoked_count = known.revoked.size();
}

bool is_revoked_for_good(const X509* certificate) {
  if (revoked_for_good_count() == 0) return false;
  const std::string key = key_id(certificate);
  KnownCertificates& known = known_certificates();
  const std::scoped_lock lock(known.mutex);
  return known.revoked.contains(key) || known.revoked.contains(serial_id(certificate));
}

std::size_t revoked_for_good_count() { return known_certificates().revoked_count; }

void note_connected(SSL* ssl) {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, forget_connected);
  X509* const certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr || SSL_is_server(ssl) != 1 || SSL_is_init_finished(ssl) != 1) return;
  if (SSL_get_ex_data(ssl, index) != nullptr || SSL_set_ex_data(ssl, index, certificate) != 1) return;
  X509_up_ref(certificate);
  const std::scoped_lock lock(known_certificates().mutex);
  known_certificates().connected.insert(certificate);
}

std::vector<std::shared_ptr<const X509>> connected_certificates() {
  const auto is_less = [](const X509* one, const X509* other) { return X509_cmp(one, other) < 0; };
  std::set<const X509*, decltype(is_less)> seen;
  std::vector<std::shared_ptr<const X509>> all;
  const std::scoped_lock lock(known_certificates().mutex);
  for (X509* const certificate : known_certificates().connected)
    if (seen.insert(certificate).second && X509_up_ref(certificate) == 1) all.emplace_back(certificate, X509_free);
  return all;
}

}  // namespace conclave::net
