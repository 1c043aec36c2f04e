#include "conclave/net/tls_context.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <map>
#include <mutex>
#include <new>
#include <system_error>
#include <utility>

#include "certificate_rules.hpp"
#include "conclave/net/certificate_text.hpp"
#include "conclave/net/known_certificates.hpp"
#include "conclave/posix/read_file.hpp"
#include "handshake_rules.hpp"
#include "latest_rules.hpp"

namespace conclave::net {
namespace {

/// A peer that offers ALPN names must offer ours; a peer that offers none is judged by its first bytes.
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
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
}

/// Why OpenSSL rejected a file, in words for an operator. The oldest error in the queue is the most specific.
std::string reason_of_file() {
  const unsigned long code = ERR_peek_error();
  ERR_clear_error();
  const int library = ERR_GET_LIB(code);
  const int number = ERR_GET_REASON(code);
  if (library == ERR_LIB_OSSL_DECODER || (library == ERR_LIB_PEM && number == PEM_R_NO_START_LINE))
    return "the file has no PEM block of the expected type";
  if (library == ERR_LIB_X509 && number == X509_R_NO_CERTIFICATE_OR_CRL_FOUND) return "the file has no certificate";
  if (library == ERR_LIB_X509 && number == X509_R_KEY_VALUES_MISMATCH) return "the key does not match the certificate";
  const char* reason = code == 0 || ERR_SYSTEM_ERROR(code) ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "the file is not readable" : reason;
}

Unexpected cannot_use(const char* what, const std::string& file, const std::string& why) {
  return fail(Errc::io_error, std::string("cannot use the ") + what + " " + file + ": " + why);
}

Unexpected changed_meanwhile() { return fail(Errc::io_error, "the TLS files changed while they were being loaded"); }

/// The system's own reason, which OpenSSL does not report. A pipe can be read only once, so only regular files are opened.
Result<void> check_readable(const char* what, const std::string& file) {
  struct stat info{};
  int code = ::stat(file.c_str(), &info) == 0 ? 0 : errno;
  if (code == 0 && S_ISDIR(info.st_mode)) code = EISDIR;
  if (code == 0 && S_ISREG(info.st_mode)) code = posix::read_file(file, 0).error;
  if (code != 0) return cannot_use(what, file, std::generic_category().message(code));
  return {};
}

/// Changes whenever the file is written or replaced.
std::string stamp_of(const char* file) {
  struct stat info{};
  if (*file == '\0' || ::stat(file, &info) != 0 || S_ISFIFO(info.st_mode)) return ";";
  return std::to_string(info.st_ino) + ':' + std::to_string(info.st_size) + ':' + std::to_string(info.st_mtim.tv_sec) + '.' +
         std::to_string(info.st_mtim.tv_nsec) + ';';
}

/// Of a regular file's contents. Anything else counts as empty, because a pipe can be read only once.
std::string digest_of(const std::string& file) {
  struct stat info{};
  const bool is_regular = ::stat(file.c_str(), &info) == 0 && S_ISREG(info.st_mode);
  const std::string bytes = is_regular ? posix::read_file(file).bytes : std::string();
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return {digest.begin(), digest.end()};
}

int no_pass_phrase(char*, int, int, void*) { return 0; }

int known_or_typed_pass_phrase(char* buffer, int size, int, void* known) {
  std::string& phrase = *static_cast<std::string*>(known);
  const int length = PEM_def_callback(buffer, size, 0, phrase.empty() ? nullptr : phrase.data());
  if (length > 0) phrase.assign(buffer, static_cast<std::size_t>(length));
  return length;
}

/// A member loads its keys several times while it starts. The process remembers each pass phrase that has worked, so that the
/// operator, or a pipe, gives it only once.
bool use_key(SSL_CTX* context, const std::string& path) {
  const auto load = [&] { return SSL_CTX_use_PrivateKey_file(context, path.c_str(), SSL_FILETYPE_PEM) == 1; };
  if (SSL_CTX_get_default_passwd_cb(context) == no_pass_phrase) return load();
  static std::mutex mutex;
  static std::map<std::string, std::string> phrases;
  std::unique_lock lock(mutex);
  std::string phrase = phrases.contains(path) ? phrases.at(path) : "";
  lock.unlock();
  SSL_CTX_set_default_passwd_cb(context, known_or_typed_pass_phrase);
  SSL_CTX_set_default_passwd_cb_userdata(context, &phrase);
  const bool is_loaded = load();
  SSL_CTX_set_default_passwd_cb(context, nullptr);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  lock.lock();
  phrases.erase(path);
  if (is_loaded && !phrase.empty()) phrases.emplace(path, std::move(phrase));
  return is_loaded;
}

SslPtr connection_of(SSL_CTX* context) {
  SslPtr ssl(SSL_new(context));
  if (ssl == nullptr) throw std::bad_alloc();  // without it a connection would go on in plain text
  return ssl;
}

void free_text(void*, void* text, CRYPTO_EX_DATA*, int, long, void*) { delete static_cast<std::string*>(text); }

/// The ex-data index under which a connection stores the rejection text.
int slot() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, free_text);
  return index;
}

/// The ex-data index under which a connection stores the generation of the LatestRules that it was last checked against.
int checked_slot() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

struct ContextRules {
  std::shared_ptr<const CertificateRules> own;
  std::shared_ptr<const LatestRules> latest;
};

void free_rules(void*, void* rules, CRYPTO_EX_DATA*, int, long, void*) { delete static_cast<ContextRules*>(rules); }

/// The ex-data index under which a context owns its ContextRules. A connection keeps its context alive, also after a reload.
int rules_slot() {
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, free_rules);
  return index;
}

const ContextRules& rules_in(const SSL_CTX* context) {
  return *static_cast<const ContextRules*>(SSL_CTX_get_ex_data(context, rules_slot()));
}

const CertificateRules& rules_of(const SSL* ssl) { return *rules_in(SSL_get_SSL_CTX(ssl)).own; }

Result<void> attach_rules(SSL_CTX* context, const TlsRules& rules, std::shared_ptr<const LatestRules> latest) {
  constexpr const char* what = "revocation list";
  if (!rules.crl_file.empty())
    if (auto readable = check_readable(what, rules.crl_file); !readable) return readable;
  auto loaded = CertificateRules::load(rules);
  if (!loaded) return cannot_use(what, rules.crl_file, loaded.error().context);
  auto owned =
      std::make_unique<ContextRules>(ContextRules{std::make_shared<CertificateRules>(std::move(*loaded)), std::move(latest)});
  if (SSL_CTX_set_ex_data(context, rules_slot(), owned.get()) != 1) throw std::bad_alloc();
  static_cast<void>(owned.release());
  return {};
}

/// The text for a peer's alert about our certificate or protocol; NULL for other errors.
const char* objection(int reason) {
  switch (reason) {
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: return "the peer rejected our certificate: it has expired";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA: return "the peer does not trust the authority that signed our certificate";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED: return "the peer rejected our certificate: it is revoked";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return "the peer rejected our certificate: it is not valid yet, or is for another host or purpose, or has a name that is not "
             "allowed";
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
    case SSL_R_UNSUPPORTED_PROTOCOL: return "the two sides allow no common TLS version";
    case SSL_R_NO_SHARED_CIPHER: return "the two sides allow no common cipher suite that fits the certificate";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return "the peer requires a client certificate";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return "the peer sent no certificate";
    case SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL: return "the peer uses another protocol on this port; check the port number";
    case SSL_R_HTTP_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER: return "the peer does not use TLS on this port";
    default: return nullptr;
  }
}

/// For SSL_CTX_set_verify(). Applies the rules to each certificate that OpenSSL has accepted. Stores with the connection which
/// certificate was rejected and why, because OpenSSL cannot say that afterwards.
int judge_certificate(int accepted, X509_STORE_CTX* store) {
  auto* ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (ssl == nullptr) return 0;
  X509* const certificate = X509_STORE_CTX_get_current_cert(store);
  if (accepted != 1 && X509_STORE_CTX_get_error(store) == X509_V_ERR_INVALID_PURPOSE &&
      has_purpose(certificate, SSL_is_server(ssl) == 0)) {
    X509_STORE_CTX_set_error(store, X509_V_OK);  // the other checks follow
    return 1;
  }
  // OpenSSL is lenient with the anchor, for the sake of old roots.
  const std::uint32_t may_sign = rules_of(ssl).rules().strict_as_etcd ? EXFLAG_CA | EXFLAG_V1 : EXFLAG_CA | EXFLAG_SS;
  if (accepted == 1 && X509_STORE_CTX_get_error_depth(store) > 0 && (X509_get_extension_flags(certificate) & may_sign) == 0) {
    X509_STORE_CTX_set_error(store, X509_V_ERR_INVALID_CA);
    accepted = 0;
  }
  std::string why;
  if (accepted == 1) {
    const int depth = X509_STORE_CTX_get_error_depth(store);
    auto violation = rules_of(ssl).check(certificate, depth);
    if (const auto latest = rules_in(SSL_get_SSL_CTX(ssl)).latest->get(); !violation && latest != nullptr)
      violation = latest->check(certificate, depth);
    if (!violation) return 1;
    X509_STORE_CTX_set_error(store, violation->verify_error);
    why = certificate_text(certificate) + " " + violation->why;
  } else {
    why = why_refused(store);
  }
  delete static_cast<std::string*>(SSL_get_ex_data(ssl, slot()));
  SSL_set_ex_data(ssl, slot(), new std::string(std::move(why)));
  return 0;
}

/// A chain ends at its first anchor, but the authority above that may be revoked. It is found in the CA file, or in what was sent.
std::optional<std::string> revocation_above(X509_STORE_CTX* store, const CertificateRules& rules, X509* anchor,
                                            STACK_OF(X509) * sent, bool by_client) {
  constexpr std::size_t levels_max = 8;
  if (rules.rules().crl_file.empty()) return std::nullopt;
  std::vector<std::unique_ptr<X509, decltype(&X509_free)>> above;
  for (X509* next = anchor; above.size() < levels_max && X509_STORE_CTX_get1_issuer(&next, store, anchor) == 1; anchor = next)
    above.emplace_back(next, X509_free);
  for (int at = 0; at < sk_X509_num(sent); ++at) {
    if (const auto violation = rules.check_sent(sk_X509_value(sent, at), by_client))
      return certificate_text(sk_X509_value(sent, at)) + " " + violation->why;
  }
  for (const auto& certificate : above) {
    if (const auto violation = rules.check(certificate.get(), 1)) return certificate_text(certificate.get()) + " " + violation->why;
  }
  return std::nullopt;
}

X509* anchor_of(const STACK_OF(X509) * chain) { return sk_X509_value(chain, sk_X509_num(chain) - 1); }

/// As in Go, every certificate of the CA file is an anchor.
int verify_chain(X509_STORE_CTX* store, void*) {
  X509_STORE_CTX_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  if (X509_verify_cert(store) != 1) return 0;
  auto* ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto why = revocation_above(store, rules_of(ssl), anchor_of(X509_STORE_CTX_get0_chain(store)),
                              X509_STORE_CTX_get0_untrusted(store), SSL_is_server(ssl) == 1);
  if (!why) return 1;
  X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
  SSL_set_ex_data(ssl, slot(), new std::string(std::move(*why)));
  return 0;
}

}  // namespace

Result<std::unique_ptr<TlsContext>> TlsContext::open(TlsSettings settings) {
  const TlsRules& rules = settings.rules;
  const bool checks_certificates = !rules.crl_file.empty() || !rules.allowed_common_names.empty() || !rules.allowed_hosts.empty();
  if (checks_certificates && settings.verify_mode == SSL_VERIFY_NONE)
    return fail(Errc::invalid_argument, "a revocation list or allowed names require a trusted certificate authority");
  std::unique_ptr<TlsContext> made(new TlsContext(std::move(settings)));
  made->latest_rules_ = std::make_shared<LatestRules>();
  made->stamp_ = made->stamp();
  made->crl_stamp_ = stamp_of(made->settings_.rules.crl_file.c_str());
  made->digest_ = made->digest_on_disk();
  made->crl_digest_ = digest_of(made->settings_.rules.crl_file);
  auto context = made->load(true);
  if (!context.has_value()) return fail(context.error());
  made->context_ = std::move(*context);
  return made;
}

std::string TlsContext::stamp() const {
  std::string stamp;
  const auto add = [&stamp](const char* file) { stamp += stamp_of(file); };
  for (const std::string* file : {&settings_.cert_file, &settings_.key_file, &settings_.ca_file, &settings_.rules.crl_file})
    add(file->c_str());
  if (settings_.system_trust && settings_.ca_file.empty()) {
    add(X509_get_default_cert_file());
    add(X509_get_default_cert_dir());
  }
  return stamp;
}

std::string TlsContext::digest_on_disk() const {
  return digest_of(settings_.cert_file) + digest_of(settings_.key_file) + digest_of(settings_.ca_file);
}

Result<std::unique_ptr<TlsContext>> TlsContext::candidate() const {
  std::unique_ptr<TlsContext> made(new TlsContext(settings_));
  made->is_frozen_ = true;
  made->digest_ = digest_on_disk();
  auto context = load_successor(made->digest_);
  if (!context.has_value()) return fail(context.error());
  made->context_ = std::move(*context);
  return made;
}

std::unique_ptr<TlsContext> TlsContext::frozen_copy() const {
  std::unique_ptr<TlsContext> made(new TlsContext(settings_));
  made->settings_.reloaded = nullptr;
  made->is_frozen_ = true;
  made->digest_ = digest_;
  SSL_CTX_up_ref(context_.get());
  made->context_.reset(context_.get());
  return made;
}

/// `digest`: of the files that the caller means to load.
Result<SslContextPtr> TlsContext::load_successor(const std::string& digest) const {
  auto context = load(false);
  if (!context.has_value()) return context;
  if (digest_on_disk() != digest) return changed_meanwhile();
  const X509* const next = SSL_CTX_get0_certificate(context->get());
  const bool is_new = next != nullptr && X509_cmp(next, SSL_CTX_get0_certificate(context_.get())) != 0;
  if (is_new && X509_cmp_current_time(X509_get0_notAfter(next)) <= 0)
    return cannot_use("certificate file", settings_.cert_file,
                      certificate_text(next) + " expired on " + time_text(X509_get0_notAfter(next)));
  return context;
}

/// `may_prompt`: OpenSSL asks at the terminal for the pass phrase of a key. Only when the program starts.
Result<SslContextPtr> TlsContext::load(bool may_prompt) const {
  ERR_clear_error();
  SslContextPtr context(SSL_CTX_new(TLS_method()));
  if (context == nullptr) return fail(Errc::internal, "cannot create a TLS context: " + reason_of_file());
  harden(context.get());
  if (!may_prompt) SSL_CTX_set_default_passwd_cb(context.get(), no_pass_phrase);
  if (settings_.protocols != nullptr)
    SSL_CTX_set_alpn_select_cb(context.get(), choose_protocol, const_cast<char*>(settings_.protocols));
  SSL_CTX_set_verify(context.get(), settings_.verify_mode, judge_certificate);
  SSL_CTX_set_cert_verify_callback(context.get(), verify_chain, nullptr);
  if (auto restricted = restrict_handshakes(context.get(), settings_.rules); !restricted) return fail(restricted.error());
  if (auto attached = attach_rules(context.get(), settings_.rules, latest_rules_); !attached) return fail(attached.error());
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
    if (!use_key(context, key)) return cannot_use("key file", key, reason_of_file());
  }
  if (!cert.empty() && !key.empty() && SSL_CTX_check_private_key(context) != 1)
    return cannot_use("key file", key, reason_of_file());
  if (!ca.empty()) {
    if (auto readable = check_readable("CA file", ca); !readable) return readable;
    if (SSL_CTX_load_verify_locations(context, ca.c_str(), nullptr) != 1) return cannot_use("CA file", ca, reason_of_file());
  } else if (settings_.system_trust && SSL_CTX_set_default_verify_paths(context) != 1) {
    return fail(Errc::io_error, "cannot load the system's CA certificates: " + reason_of_file());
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
  // The other member compares the serial numbers of all that it gets, so like etcd this one sends only its certificate file.
  if (settings_.rules.strict_as_etcd && !settings_.rules.crl_file.empty()) SSL_set_mode(ssl.get(), SSL_MODE_NO_AUTO_CHAIN);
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
  if (is_frozen_ || stamp() == stamp_) return;
  const std::string digest = digest_on_disk();
  if (may_load(digest)) return report(replace(digest));
  if (stamp_of(settings_.rules.crl_file.c_str()) != crl_stamp_) add_revocations();
}

void TlsContext::sweep() {
  if (is_approved_ || stamp_of(settings_.rules.crl_file.c_str()) != crl_stamp_) look_for_changes();
}

Result<bool> TlsContext::reload() {
  const std::string digest = digest_on_disk();
  auto changed = may_load(digest) ? replace(digest) : Result<bool>(changed_meanwhile());
  if (!changed.has_value() || *changed) report(changed);
  return changed;
}

bool TlsContext::may_load(const std::string& digest) const { return digest == digest_ || !is_approved_ || is_approved_(digest); }

/// A revocation must not wait for other files to be corrected. The lists that were loaded with the certificates stay in force too.
void TlsContext::add_revocations() {
  if (settings_.rules.crl_file.empty()) return;
  crl_stamp_ = stamp_of(settings_.rules.crl_file.c_str());
  if (auto rules = CertificateRules::load(settings_.rules))
    latest_rules_->set(std::make_shared<CertificateRules>(std::move(*rules)));
}

/// Returns whether the contents differ from those that were in force. The stamps are taken first, so that a file which changes
/// during the load is loaded again.
Result<bool> TlsContext::replace(const std::string& digest) {
  stamp_ = stamp();
  crl_stamp_ = stamp_of(settings_.rules.crl_file.c_str());
  const std::string crl_digest = digest_of(settings_.rules.crl_file);
  auto context = load_successor(digest);
  if (!context.has_value()) {
    if (digest_on_disk() != digest) stamp_.clear();  // the change may have come before the stamp
    add_revocations();
    return fail(context.error());
  }
  context_ = std::move(*context);
  if (!settings_.rules.crl_file.empty()) latest_rules_->set(rules_in(context_.get()).own);
  const bool has_new_lists = std::exchange(crl_digest_, crl_digest) != crl_digest;
  return std::exchange(digest_, digest) != digest || has_new_lists;
}

void TlsContext::report(const Result<bool>& outcome) const {
  if (settings_.reloaded) settings_.reloaded(outcome.has_value() ? Result<void>() : Result<void>(fail(outcome.error())));
}

bool is_address(const std::string& host) {
  ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.substr(0, host.find('%')).c_str());
  if (address == nullptr) return false;
  ASN1_OCTET_STRING_free(address);
  return true;
}

const ASN1_STRING* user_in_certificate(const SSL* ssl) {
  const X509* certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr || SSL_get_verify_result(ssl) != X509_V_OK) return nullptr;
  const CertificateUser user = rules_of(ssl).rules().user;
  const auto names = common_names(certificate);
  if (names.empty() || user == CertificateUser::none) return nullptr;
  return user == CertificateUser::first_common_name ? names.front() : names.back();
}

std::optional<std::string> revocation_of(SSL* ssl) {
  const LatestRules& latest = *rules_in(SSL_get_SSL_CTX(ssl)).latest;
  const std::uintptr_t generation = latest.generation() + revoked_for_good_count();  // both only grow
  if (reinterpret_cast<std::uintptr_t>(SSL_get_ex_data(ssl, checked_slot())) == generation) return std::nullopt;
  // A handshake that began before the reload uses the old lists, so it is checked when it has ended.
  if (SSL_is_init_finished(ssl) != 1) return std::nullopt;
  SSL_set_ex_data(ssl, checked_slot(), reinterpret_cast<void*>(generation));
  auto rules = latest.get();
  if (rules == nullptr) rules = rules_in(SSL_get_SSL_CTX(ssl)).own;
  const auto* chain = SSL_get0_verified_chain(ssl);  // null, with a count of -1, if no certificate was presented
  for (int depth = 0; depth < sk_X509_num(chain); ++depth) {
    X509* certificate = sk_X509_value(chain, depth);
    if (const auto violation = rules->check(certificate, depth)) return certificate_text(certificate) + " " + violation->why;
  }
  if (chain == nullptr) return std::nullopt;
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> store(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  if (store == nullptr || X509_STORE_CTX_init(store.get(), SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl)), nullptr, nullptr) != 1)
    throw std::bad_alloc();
  return revocation_above(store.get(), *rules, anchor_of(chain), SSL_get_peer_cert_chain(ssl), SSL_is_server(ssl) == 1);
}

std::string tls_failure(SSL* ssl, unsigned long code) {
  const auto* refused = static_cast<const std::string*>(SSL_get_ex_data(ssl, slot()));
  if (refused != nullptr) return *refused;
  if (ERR_GET_LIB(code) == ERR_LIB_SSL)
    if (const char* said = objection(ERR_GET_REASON(code))) return said;
  const char* reason = code == 0 || ERR_SYSTEM_ERROR(code) ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "TLS failed" : reason;
}

bool is_certificate_refusal(SSL* ssl, unsigned long code) {
  if (SSL_get_ex_data(ssl, slot()) != nullptr) return true;
  if (ERR_GET_LIB(code) != ERR_LIB_SSL) return false;
  switch (ERR_GET_REASON(code)) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:  // TLS 1.2 has no alert of its own for a missing certificate
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:      // the CA has the right name and another key
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: return true;
    default: return false;
  }
}

}  // namespace conclave::net
