#include "self_signed.hpp"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <random>

#include "conclave/net/tls_context.hpp"

namespace conclave::app {
namespace {

/// Nothing renews it, so it outlasts the member.
bool fill_self_signed(X509* certificate, EVP_PKEY* key, const std::vector<std::string>& hosts) {
  constexpr int valid_days = 36'500;
  std::string names;
  for (const std::string& host : hosts)
    names.append(names.empty() ? "" : ",").append(net::is_address(host) ? "IP:" : "DNS:").append(host);
  const std::unique_ptr<X509_EXTENSION, decltype(&X509_EXTENSION_free)> alternative_names(
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, names.c_str()), X509_EXTENSION_free);
  X509_NAME* const subject = X509_get_subject_name(certificate);
  return alternative_names != nullptr && X509_set_version(certificate, X509_VERSION_3) == 1 &&
         ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), std::uint64_t{std::random_device()()} + 1) == 1 &&
         X509_time_adj_ex(X509_getm_notBefore(certificate), -1, 0, nullptr) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), valid_days, 0, nullptr) != nullptr &&
         X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC, reinterpret_cast<const unsigned char*>("conclave"), -1, -1, 0) ==
             1 &&
         X509_set_issuer_name(certificate, subject) == 1 && X509_set_pubkey(certificate, key) == 1 &&
         X509_add_ext(certificate, alternative_names.get(), -1) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0;
}

/// The file appears whole, and only its owner can read it.
Result<void> write_pem(const std::string& path, const std::function<int(std::FILE*)>& print) {
  std::string draft = path + ".XXXXXX";
  const int descriptor = ::mkstemp(draft.data());
  std::FILE* const file = descriptor < 0 ? nullptr : ::fdopen(descriptor, "w");
  const bool written = file != nullptr && print(file) == 1 && std::fflush(file) == 0 && ::fsync(descriptor) == 0 &&
                       std::rename(draft.c_str(), path.c_str()) == 0;
  const int code = errno;
  if (file != nullptr) std::fclose(file);
  if (written) return {};
  ::unlink(draft.c_str());
  return fail(Errc::io_error, "cannot write " + path + ": " + std::generic_category().message(code));
}

}  // namespace

Result<void> make_self_signed(const TlsPaths& paths, const std::string& data_dir) {
  namespace fs = std::filesystem;
  std::error_code code;
  if (paths.self_signed_for.empty() || (fs::exists(paths.cert_file, code) && fs::exists(paths.key_file, code))) return {};
  if (fs::create_directories(data_dir, code)) fs::permissions(data_dir, fs::perms::owner_all, code);
  if (!code) fs::create_directories(fs::path(paths.cert_file).parent_path(), code);
  if (!code) fs::remove(paths.cert_file, code);  // a crash must not leave it beside the new key
  if (code) return fail(Errc::io_error, "cannot write " + paths.cert_file + ": " + code.message());
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  if (key == nullptr || certificate == nullptr || !fill_self_signed(certificate.get(), key.get(), paths.self_signed_for))
    return fail(Errc::io_error, "cannot make a certificate for " + paths.self_signed_for.front());
  const auto print_key = [&](std::FILE* file) {
    return PEM_write_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  };
  if (auto written = write_pem(paths.key_file, print_key); !written) return written;
  return write_pem(paths.cert_file, [&](std::FILE* file) { return PEM_write_X509(file, certificate.get()); });
}

}  // namespace conclave::app
