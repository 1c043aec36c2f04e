// Debian's OpenSSL looks for the system's CA certificates below /usr/lib/ssl, which other distributions do not have. The linker's
// --wrap sends OpenSSL's own calls here. SSL_CERT_FILE and SSL_CERT_DIR still come first, because OpenSSL reads them before it
// calls.
#include <glob.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>

namespace {

constexpr std::array ca_bundles{
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Flatcar, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",                                  // Alpine
};

bool has_other_authorities() {
  ::glob_t hashed{};
  const bool found = ::glob("/etc/ssl/certs/*.0", GLOB_NOSORT, nullptr, &hashed) == 0;
  ::globfree(&hashed);
  return found || std::getenv("SSL_CERT_FILE") != nullptr || std::getenv("SSL_CERT_DIR") != nullptr;
}

}  // namespace

extern "C" const char* __wrap_X509_get_default_cert_dir() { return "/etc/ssl/certs"; }

/// Called only for a connection that has no CA file of its own.
extern "C" const char* __wrap_X509_get_default_cert_file() {
  for (const char* const bundle : ca_bundles) {
    if (::access(bundle, R_OK) == 0) return bundle;
  }
  // Without this, the user would learn only that the server's issuer is unknown.
  static std::atomic_flag checked;
  if (!checked.test_and_set() && !has_other_authorities()) {
    std::fputs("warning: found no CA certificates in /etc/ssl or /etc/pki; install ca-certificates or set SSL_CERT_FILE\n", stderr);
  }
  return ca_bundles.front();
}
