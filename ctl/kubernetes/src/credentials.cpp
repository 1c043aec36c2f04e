#include "credentials.hpp"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <filesystem>
#include <memory>

#include "conclave/location/location.hpp"

namespace conclave::kubernetes {
namespace {

/// The hook mounts them as optional, so that it starts and can name the one that is missing.
Result<void> check_secrets(const Json& release) {
  for (const auto& [path, secret] : release.at("secretFiles").get<std::map<std::string, std::string>>()) {
    if (std::error_code ignored; !std::filesystem::exists(path, ignored))
      return fail(Errc::invalid_argument, "the Secret " + secret + " does not exist or has no key " +
                                              std::filesystem::path(path).filename().string() + "; create it first");
  }
  return {};
}

/// The hook's own login shows that the members accept it from a client, but not that it can serve.
Result<void> check_certificate(const std::string& path, const std::vector<std::string>& hosts) {
  if (path.empty()) return {};
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      file == nullptr ? nullptr : PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr), X509_free);
  const auto unfit = [](const std::string& why) {
    return fail(Errc::invalid_argument, "tls.crt of the members' Secret " + why + " (docs/operate/kubernetes.md#install)");
  };
  if (certificate == nullptr) return unfit("is missing or not PEM");
  for (const std::string& host : hosts)
    if (X509_check_host(certificate.get(), host.c_str(), host.size(), 0, nullptr) != 1) return unfit("is not valid for " + host);
  if ((X509_get_extended_key_usage(certificate.get()) & (XKU_SSL_SERVER | XKU_ANYEKU)) == 0)
    return unfit("lacks the usage serverAuth");
  return {};
}

/// Only with a Secret: the hook has neither the members' web identity nor their volumes.
Result<void> check_bucket(const Json& backup) {
  const std::string location = backup.at("to");
  if (!location.starts_with("s3://") || backup.at("credentialsSecret").get<std::string>().empty()) return {};
  const auto listed = location::open_location(location, backup.at("endpoint")).and_then([](const auto& bucket) {
    return bucket->list_files("successor-");  // a short listing
  });
  return listed ? Result<void>() : fail(Errc::invalid_argument, "correct the values of backup: " + listed.error().context);
}

}  // namespace

Result<void> check_credentials(const program::ConnectionFlags& login, const Json& release) {
  if (auto found = check_secrets(release); !found) return found;
  if (auto fits = check_certificate(login.cert_file, release.at("hosts")); !fits) return fits;
  return check_bucket(release.at("bucket"));
}

}  // namespace conclave::kubernetes
