#include "certificate_checks.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <new>

#include "conclave/net/certificate_text.hpp"
#include "conclave/net/known_certificates.hpp"
#include "tls.hpp"

namespace conclave::transport {
namespace {

/// A certificate is overdue in the last quarter of its life, because issuers of short-lived ones renew them before that. The upper
/// bound is that of the alert ConclaveCertificateExpiry.
constexpr std::chrono::seconds expiry_notice_min = std::chrono::minutes(10);
constexpr std::chrono::seconds expiry_notice_max = std::chrono::days(14);

using Verification = std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)>;

/// Verifies the certificate of `owner` by the CA file of `verifier`.
Verification verify_own(SSL_CTX* owner, SSL_CTX* verifier, bool with_dates) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(owner, &chain);
  Verification store(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  if (store == nullptr ||
      X509_STORE_CTX_init(store.get(), SSL_CTX_get_cert_store(verifier), SSL_CTX_get0_certificate(owner), chain) != 1)
    throw std::bad_alloc();
  X509_STORE_CTX_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN);
  if (!with_dates) X509_STORE_CTX_set_flags(store.get(), X509_V_FLAG_NO_CHECK_TIME);
  if (X509_verify_cert(store.get()) != 1) ERR_clear_error();
  return store;
}

bool has_passed(const Verification& store) { return X509_STORE_CTX_get_error(store.get()) == X509_V_OK; }

bool loses_every_host(const X509* current, const X509* next) {
  const auto hosts_of = [](const X509* certificate) {
    return std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)>(
        static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)), GENERAL_NAMES_free);
  };
  const auto before = hosts_of(current);
  const auto after = hosts_of(next);
  for (int i = 0; i < sk_GENERAL_NAME_num(before.get()); ++i) {
    for (int j = 0; j < sk_GENERAL_NAME_num(after.get()); ++j)
      if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(before.get(), i), sk_GENERAL_NAME_value(after.get(), j)) == 0) return false;
  }
  return before != nullptr;
}

Unexpected unusable(const X509* certificate, const std::string& why) {
  return fail(Errc::invalid_argument, net::certificate_text(certificate) + " " + why);
}

Result<void> check_hosts(X509* current, X509* next, const std::vector<std::string>& hosts) {
  bool names_own_host = false;
  for (const std::string& host : hosts) {
    if (names_host(next, host)) {
      names_own_host = true;
    } else if (names_host(current, host)) {
      return unusable(next, "is not valid for " + host + ", but for " + net::hosts_text(next));
    }
  }
  // Clients may use a name that the member does not advertise.
  if (!names_own_host && loses_every_host(current, next)) return unusable(next, "is for another host: " + net::hosts_text(next));
  return {};
}

/// Null stands for now. Zero if a date does not parse.
std::chrono::seconds time_between(const ASN1_TIME* from, const ASN1_TIME* to) {
  int days = 0;
  int rest = 0;
  if (ASN1_TIME_diff(&days, &rest, from, to) != 1) return {};
  return std::chrono::days(days) + std::chrono::seconds(rest);
}

std::chrono::seconds lifetime_of(const X509* certificate) {
  return time_between(X509_get0_notBefore(certificate), X509_get0_notAfter(certificate));
}

}  // namespace

Result<void> check_successor(SSL_CTX* current, SSL_CTX* next, const CertificateUse& use) {
  X509* const before = SSL_CTX_get0_certificate(current);
  X509* const after = SSL_CTX_get0_certificate(next);
  const bool is_new = X509_cmp(before, after) != 0;
  if (is_new && X509_cmp_current_time(X509_get0_notBefore(after)) > 0)
    return unusable(after,
                    "is not valid before " + net::time_text(X509_get0_notBefore(after)) + ", according to this machine's clock");
  if (auto named = check_hosts(before, after, use.hosts); !named) return named;
  const auto loses = [&](std::uint32_t purposes) {
    return (X509_get_extended_key_usage(before) & purposes) != 0 && (X509_get_extended_key_usage(after) & purposes) == 0;
  };
  if (use.accepts && loses(XKU_SSL_SERVER | XKU_ANYEKU)) return unusable(after, "lacks the extended key usage serverAuth");
  if (use.connects && loses(XKU_SSL_CLIENT | XKU_ANYEKU)) return unusable(after, "lacks the extended key usage clientAuth");
  if (!has_passed(verify_own(current, current, false))) return {};
  // A certificate that has expired in service does not keep a new CA file out.
  const Verification verified = verify_own(next, next, is_new || has_passed(verify_own(current, current, true)));
  if (!has_passed(verified)) return fail(Errc::invalid_argument, net::why_refused(verified.get()));
  return {};
}

bool drops_own_authority(SSL_CTX* current, SSL_CTX* next) {
  const Verification own = verify_own(current, current, true);
  // A certificate that is its own anchor has no authority that others could depend on.
  return has_passed(own) && sk_X509_num(X509_STORE_CTX_get0_chain(own.get())) > 1 && !has_passed(verify_own(current, next, true));
}

std::vector<std::string> expiry_warnings(SSL_CTX* context) {
  // The chain is built as far as possible, even if the verification fails.
  const Verification verified = verify_own(context, context, true);
  const auto* const chain = X509_STORE_CTX_get0_chain(verified.get());
  std::vector<std::string> warnings;
  for (int depth = 0; depth < sk_X509_num(chain); ++depth)
    if (auto warning = expiry_warning(sk_X509_value(chain, depth))) warnings.push_back(std::move(*warning));
  return warnings;
}

std::optional<std::string> expiry_warning(const X509* certificate) {
  const ASN1_TIME* const end = X509_get0_notAfter(certificate);
  const auto left = time_between(nullptr, end);
  if (left >= std::clamp(lifetime_of(certificate) / 4, expiry_notice_min, expiry_notice_max)) return std::nullopt;
  return net::certificate_text(certificate) + (left.count() > 0 ? " expires on " : " expired on ") + net::time_text(end);
}

std::vector<std::shared_ptr<const X509>> watched_client_certificates() {
  constexpr std::size_t count_max = 100;
  auto all = net::connected_certificates();
  std::erase_if(all, [](const auto& one) { return lifetime_of(one.get()) < 2 * expiry_notice_max && !is_from_setup(one.get()); });
  std::ranges::sort(all, [](const auto& one, const auto& other) {
    return ASN1_TIME_compare(X509_get0_notAfter(one.get()), X509_get0_notAfter(other.get())) == -1;
  });
  all.resize(std::min(all.size(), count_max));
  return all;
}

bool is_from_setup(const X509* certificate) {
  std::array<char, 16> unit{};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_organizationalUnitName, unit.data(),
                            static_cast<int>(unit.size()));
  return std::string_view(unit.data()) == "conclave";
}

}  // namespace conclave::transport
