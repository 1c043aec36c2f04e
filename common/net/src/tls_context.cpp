#include "conclave/net/tls_context.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <new>
#include <system_error>

#include "refused_certificate.hpp"

namespace conclave::net {
namespace {

/// Whoever offers protocol names must offer ours; one that offers none is judged by what it says first.
int choose_protocol(SSL*, const unsigned char** out, unsigned char* out_size, const unsigned char* in, unsigned int in_size,
                    void* ours) {
  const auto size = static_cast<unsigned int>(std::strlen(static_cast<const char*>(ours)));
  unsigned char* chosen = nullptr;
  if (SSL_select_next_proto(&chosen, out_size, static_cast<const unsigned char*>(ours), size, in, in_size) !=
      OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

void harden(SSL_CTX* context) {
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
}

/// What OpenSSL did not like about a file, in words for who wrote it. The oldest error says most.
std::string reason_of_file() {
  const unsigned long code = ERR_peek_error();
  ERR_clear_error();
  const int library = ERR_GET_LIB(code);
  const int number = ERR_GET_REASON(code);
  if (library == ERR_LIB_OSSL_DECODER || (library == ERR_LIB_PEM && number == PEM_R_NO_START_LINE))
    return "it holds no PEM text of that kind";
  if (library == ERR_LIB_X509 && number == X509_R_NO_CERTIFICATE_OR_CRL_FOUND) return "it holds no certificate";
  if (library == ERR_LIB_X509 && number == X509_R_KEY_VALUES_MISMATCH) return "the key does not belong to the certificate";
  const char* reason = code == 0 || ERR_SYSTEM_ERROR(code) ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "it cannot be read" : reason;
}

Unexpected cannot_use(const char* what, const std::string& file, const std::string& why) {
  return fail(Errc::io_error, std::string("the ") + what + " " + file + " cannot be used: " + why);
}

/// The system's own reason, for which OpenSSL has no words. What is no file, a pipe for example, can be read once only.
Result<void> check_readable(const char* what, const std::string& file) {
  struct stat info {};
  int code = ::stat(file.c_str(), &info) == 0 ? 0 : errno;
  if (code == 0 && S_ISDIR(info.st_mode)) code = EISDIR;
  if (code == 0 && S_ISREG(info.st_mode)) {
    const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) code = errno;
    if (descriptor >= 0) ::close(descriptor);
  }
  if (code != 0) return cannot_use(what, file, std::generic_category().message(code));
  return {};
}

int no_pass_phrase(char*, int, int, void*) { return 0; }

SslPtr connection_of(SSL_CTX* context) {
  SslPtr ssl(SSL_new(context));
  if (ssl == nullptr) throw std::bad_alloc();  // without it a connection would go on in plain text
  return ssl;
}

}  // namespace

Result<std::unique_ptr<TlsContext>> TlsContext::open(TlsSettings settings) {
  std::unique_ptr<TlsContext> made(new TlsContext(std::move(settings)));
  made->stamp_ = made->stamp();
  auto context = made->load(true);
  if (!context.has_value()) return fail(context.error());
  made->context_ = std::move(*context);
  return made;
}

std::string TlsContext::stamp() const {
  std::string stamp;
  const auto add = [&stamp](const char* file) {
    struct stat info {};
    if (*file != '\0' && ::stat(file, &info) == 0 && !S_ISFIFO(info.st_mode))
      stamp += std::to_string(info.st_ino) + ':' + std::to_string(info.st_size) + ':' + std::to_string(info.st_mtim.tv_sec) + '.' +
               std::to_string(info.st_mtim.tv_nsec);
    stamp += ';';
  };
  for (const std::string* file : {&settings_.cert_file, &settings_.key_file, &settings_.ca_file}) add(file->c_str());
  if (settings_.system_trust && settings_.ca_file.empty()) {
    add(X509_get_default_cert_file());
    add(X509_get_default_cert_dir());
  }
  return stamp;
}

/// `may_ask`: OpenSSL asks at the terminal for the pass phrase of a key. Only when the program starts.
Result<SslContextPtr> TlsContext::load(bool may_ask) const {
  ERR_clear_error();
  SslContextPtr context(SSL_CTX_new(TLS_method()));
  if (context == nullptr) return fail(Errc::internal, "no TLS context: " + reason_of_file());
  harden(context.get());
  if (!may_ask) SSL_CTX_set_default_passwd_cb(context.get(), no_pass_phrase);
  if (settings_.protocols != nullptr)
    SSL_CTX_set_alpn_select_cb(context.get(), choose_protocol, const_cast<char*>(settings_.protocols));
  SSL_CTX_set_verify(context.get(), settings_.verify_mode, remember_refused_certificate);
  if (auto read = read_files(context.get()); !read.has_value()) return fail(read.error());
  return context;
}

Result<void> TlsContext::read_files(SSL_CTX* context) const {
  const std::string& cert = settings_.cert_file;
  const std::string& key = settings_.key_file;
  const std::string& ca = settings_.ca_file;
  if (!cert.empty()) {
    if (auto readable = check_readable("certificate file", cert); !readable) return readable;
    if (SSL_CTX_use_certificate_chain_file(context, cert.c_str()) != 1)
      return cannot_use("certificate file", cert, reason_of_file());
  }
  if (!key.empty()) {
    if (auto readable = check_readable("key file", key); !readable) return readable;
    if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1)
      return cannot_use("key file", key, reason_of_file());
  }
  if (!cert.empty() && !key.empty() && SSL_CTX_check_private_key(context) != 1)
    return cannot_use("key file", key, reason_of_file());
  if (!ca.empty()) {
    if (auto readable = check_readable("CA file", ca); !readable) return readable;
    if (SSL_CTX_load_verify_locations(context, ca.c_str(), nullptr) != 1) return cannot_use("CA file", ca, reason_of_file());
  } else if (settings_.system_trust && SSL_CTX_set_default_verify_paths(context) != 1) {
    return fail(Errc::io_error, "the system's authorities cannot be used: " + reason_of_file());
  }
  return {};
}

SslPtr TlsContext::accepting() {
  look_for_changes();
  SslPtr ssl = connection_of(context_.get());
  SSL_set_accept_state(ssl.get());
  return ssl;
}

SslPtr TlsContext::connecting(const std::string& host) {
  look_for_changes();
  SslPtr ssl = connection_of(context_.get());
  SSL_set_connect_state(ssl.get());
  if (const char* ours = settings_.protocols; ours != nullptr)
    SSL_set_alpn_protos(ssl.get(), reinterpret_cast<const unsigned char*>(ours), static_cast<unsigned int>(std::strlen(ours)));
  SSL_set_hostflags(ssl.get(), settings_.host_name_rules);
  if (is_address(host)) {  // which may not be a server name: RFC 6066, section 3
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), host.substr(0, host.find('%')).c_str());
  } else {
    SSL_set1_host(ssl.get(), host.c_str());
    // SSL_set_tlsext_host_name, without the C cast of the macro.
    SSL_ctrl(ssl.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, const_cast<char*>(host.c_str()));
  }
  return ssl;
}

void TlsContext::look_for_changes() {
  std::string seen = stamp();
  if (seen != stamp_) replace(std::move(seen));
}

void TlsContext::reload() { replace(stamp()); }

void TlsContext::replace(std::string stamp) {
  stamp_ = std::move(stamp);
  auto context = load(false);
  if (context.has_value()) context_ = std::move(*context);
  if (!settings_.reloaded) return;
  settings_.reloaded(context.has_value() ? Result<void>() : Result<void>(fail(context.error())));
}

bool is_address(const std::string& host) {
  ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.substr(0, host.find('%')).c_str());
  if (address == nullptr) return false;
  ASN1_OCTET_STRING_free(address);
  return true;
}

}  // namespace conclave::net
