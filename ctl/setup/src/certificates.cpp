#include "certificates.hpp"

#include <absl/strings/str_split.h>
#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <ctime>
#include <memory>

#include "conclave/base/assert.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/net/known_certificates.hpp"
#include "files.hpp"

namespace conclave::setup {
namespace {

constexpr std::int64_t authority_seconds = std::int64_t{3650} * 86400;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

/// For calls that fail only without memory or randomness.
void must(long outcome) { CONCLAVE_ASSERT(outcome > 0); }

template <class T>
Owned<T> own(T* object, void (*release)(T*)) {
  CONCLAVE_ASSERT(object != nullptr);
  return {object, release};
}

template <class Write>
std::string pem_of(Write write) {
  const auto memory = own(BIO_new(BIO_s_mem()), BIO_free_all);
  must(write(memory.get()));
  std::string text(BIO_ctrl_pending(memory.get()), '\0');
  must(BIO_read(memory.get(), text.data(), static_cast<int>(text.size())));
  return text;
}

const unsigned char* bytes_of(const std::string& text) { return reinterpret_cast<const unsigned char*>(text.data()); }

Owned<BIO> reader_of(const std::string& pem) {
  return own(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free_all);
}

Owned<EVP_PKEY> parse_key(const std::string& pem) {
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  return {PEM_read_bio_PrivateKey(reader_of(pem).get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free};
}

Owned<X509> parse_certificate(const std::string& pem) {
  return {PEM_read_bio_X509(reader_of(pem).get(), nullptr, nullptr, nullptr), X509_free};
}

Owned<ASN1_INTEGER> parse_serial(const std::string& hex) {
  return {s2i_ASN1_INTEGER(nullptr, ("0x" + hex).c_str()), ASN1_INTEGER_free};
}

Owned<X509_EXTENSION> extension(X509* issuer, X509* subject, int id, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, subject, nullptr, nullptr, 0);
  return own(X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()), X509_EXTENSION_free);
}

Owned<X509> unsigned_certificate(EVP_PKEY* key, const Subject& subject, std::int64_t expires_at) {
  auto certificate = own(X509_new(), X509_free);
  must(X509_set_version(certificate.get(), X509_VERSION_3));
  must(X509_set_serialNumber(certificate.get(), parse_serial(random_hex(16)).get()));
  // Valid since yesterday, because the operator's clock may be ahead of a machine's.
  must(X509_time_adj_ex(X509_getm_notBefore(certificate.get()), -1, 0, nullptr) != nullptr);
  must(ASN1_TIME_set(X509_getm_notAfter(certificate.get()), expires_at) != nullptr);
  must(X509_set_pubkey(certificate.get(), key));
  for (const auto& [field, text] : {std::pair{"OU", subject.holder}, std::pair{"CN", subject.common_name}})
    must(X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate.get()), field, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1, 0));
  return certificate;
}

std::string sign(X509* certificate, X509* issuer, EVP_PKEY* issuer_key, std::map<int, std::string> extensions) {
  must(X509_set_issuer_name(certificate, X509_get_subject_name(issuer)));
  // Strict verifiers, such as Python 3.13, demand the key identifiers.
  extensions[NID_subject_key_identifier] = "hash";
  if (issuer != certificate) extensions[NID_authority_key_identifier] = "keyid,issuer";
  for (const auto& [id, value] : extensions) must(X509_add_ext(certificate, extension(issuer, certificate, id, value).get(), -1));
  must(X509_sign(certificate, issuer_key, EVP_sha256()));
  return pem_of([&](BIO* out) { return PEM_write_bio_X509(out, certificate); });
}

Result<void> check_authority(const Authority& authority) {
  if (!serial_of(authority.certificate, authority.key).empty()) return {};
  return invalid("the CA's key is damaged or encrypted, or does not belong to the CA's certificate");
}

}  // namespace

std::string random_hex(std::size_t bytes) {
  std::string random(bytes, '\0');
  must(RAND_priv_bytes(reinterpret_cast<unsigned char*>(random.data()), static_cast<int>(bytes)));
  return to_hex(random);
}

std::string new_key() {
  const auto key = own(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  return pem_of([&](BIO* out) { return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr); });
}

Result<std::string> self_sign(const std::string& key, const std::string& name) {
  const auto parsed = parse_key(key);
  if (!parsed) return invalid("the CA's key is damaged or encrypted");
  const auto certificate = unsigned_certificate(parsed.get(), {name, "conclave"}, std::time(nullptr) + authority_seconds);
  // digitalSignature lets the CA present its own certificate, to learn whether a member trusts it.
  return sign(
      certificate.get(), certificate.get(), parsed.get(),
      {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"}, {NID_key_usage, "critical,keyCertSign,cRLSign,digitalSignature"}});
}

Result<std::string> issue(const Authority& authority, const std::string& key, const Subject& subject, std::int64_t expires_at) {
  if (const auto sound = check_authority(authority); !sound) return fail(sound.error());
  const auto parsed = parse_key(key);
  if (!parsed) return invalid("its key is damaged; delete the key to get a new one");
  const auto issuer = parse_certificate(authority.certificate);
  const auto certificate = unsigned_certificate(parsed.get(), subject, expires_at);
  if (ASN1_TIME_compare(X509_get0_notAfter(issuer.get()), X509_get0_notAfter(certificate.get())) < 0)
    return invalid("the CA expires before it; replace it with `conclavectl setup new-ca`");
  std::map<int, std::string> extensions{{NID_basic_constraints, "critical,CA:FALSE"},
                                        {NID_key_usage, "critical,digitalSignature"},
                                        {NID_ext_key_usage, subject.host.empty() ? "clientAuth" : "serverAuth,clientAuth"}};
  for (const std::string& host : std::vector<std::string>(absl::StrSplit(subject.host, ',', absl::SkipEmpty()))) {
    std::string& names = extensions[NID_subject_alt_name];
    names.append(names.empty() ? "" : ",").append(is_ip_address(host) ? "IP:" : "DNS:").append(host);
  }
  return sign(certificate.get(), issuer.get(), parse_key(authority.key).get(), std::move(extensions));
}

Result<std::string> revocation_list(const Authority& authority, const std::map<std::string, std::int64_t>& revoked) {
  if (const auto sound = check_authority(authority); !sound) return fail(sound.error());
  const auto issuer = parse_certificate(authority.certificate);
  const auto list = own(X509_CRL_new(), X509_CRL_free);
  // RFC 5280 demands version 2, the CA's key identifier and a number that grows.
  must(X509_CRL_set_version(list.get(), X509_CRL_VERSION_2));
  must(X509_CRL_add_ext(list.get(), extension(issuer.get(), nullptr, NID_authority_key_identifier, "keyid:always").get(), -1));
  const auto number = own(ASN1_INTEGER_new(), ASN1_INTEGER_free);
  must(ASN1_INTEGER_set_uint64(number.get(), revoked.size() + 1));
  must(X509_CRL_add1_ext_i2d(list.get(), NID_crl_number, number.get(), 0, 0));
  must(X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(issuer.get())));
  must(X509_CRL_set1_lastUpdate(list.get(), own(X509_gmtime_adj(nullptr, 0), ASN1_TIME_free).get()));
  must(X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(issuer.get())));
  for (const auto& [hex, seconds] : revoked) {
    const auto serial = parse_serial(hex);
    const Owned<ASN1_TIME> date(ASN1_TIME_set(nullptr, seconds), ASN1_TIME_free);
    if (!serial || !date) return invalid("the record of the certificate '" + hex + "' is damaged");
    auto entry = own(X509_REVOKED_new(), X509_REVOKED_free);
    must(X509_REVOKED_set_serialNumber(entry.get(), serial.get()));
    must(X509_REVOKED_set_revocationDate(entry.get(), date.get()));
    must(X509_CRL_add0_revoked(list.get(), entry.release()));
  }
  must(X509_CRL_sign(list.get(), parse_key(authority.key).get(), EVP_sha256()));
  return pem_of([&](BIO* out) { return PEM_write_bio_X509_CRL(out, list.get()); });
}

std::string serial_of(const std::string& certificate, const std::string& key) {
  const auto parsed = parse_certificate(certificate);
  const auto parsed_key = parse_key(key);
  if (!parsed || !parsed_key || X509_check_private_key(parsed.get(), parsed_key.get()) != 1) return {};
  return net::serial_id(parsed.get());
}

CertificateFacts facts_of(const std::string& certificate) {
  const auto parsed = parse_certificate(certificate);
  if (!parsed) return {};
  const auto seconds_of = [](const ASN1_TIME* time) -> std::int64_t {
    std::tm parts{};
    return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
  };
  return {net::serial_id(parsed.get()), net::key_id(parsed.get()), seconds_of(X509_get0_notBefore(parsed.get())),
          seconds_of(X509_get0_notAfter(parsed.get()))};
}

std::set<std::string> serials_in(const std::string& lists) {
  std::set<std::string> serials;
  const auto reader = reader_of(lists);
  while (const Owned<X509_CRL> list{PEM_read_bio_X509_CRL(reader.get(), nullptr, nullptr, nullptr), X509_CRL_free}) {
    const auto* const entries = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
      const ASN1_INTEGER* const serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));
      serials.insert(
          to_hex(std::string(ASN1_STRING_get0_data(serial), ASN1_STRING_get0_data(serial) + ASN1_STRING_length(serial))));
    }
  }
  return serials;
}

std::string signature_of(const std::string& text, const std::string& key) {
  const auto parsed = parse_key(key);
  if (!parsed) return {};
  const auto context = own(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(parsed.get()));
  std::string signature(size, '\0');
  if (EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, parsed.get()) != 1) return {};
  must(EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size, bytes_of(text), text.size()));
  return signature.substr(0, size);
}

bool is_signed(const std::string& text, const std::string& signature, const std::string& certificates) {
  const auto reader = reader_of(certificates);
  while (const Owned<X509> signer{PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr), X509_free}) {
    const auto context = own(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    if (EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, X509_get0_pubkey(signer.get())) == 1 &&
        EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text), text.size()) == 1)
      return true;
  }
  return false;
}

bool is_ip_address(const std::string& host) {
  ::in6_addr address{};
  return ::inet_pton(AF_INET, host.c_str(), &address) == 1 || ::inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

}  // namespace conclave::setup
