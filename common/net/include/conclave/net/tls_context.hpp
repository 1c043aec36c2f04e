#pragma once

#include <openssl/ssl.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/base/tls_rules.hpp"

namespace conclave::net {

struct SslFree {
  void operator()(SSL* ssl) const { SSL_free(ssl); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};
using SslPtr = std::unique_ptr<SSL, SslFree>;
using SslContextPtr = std::unique_ptr<SSL_CTX, SslFree>;

class LatestRules;

/// One side of TLS, for as long as the program lives.
struct TlsSettings {
  std::string cert_file;  ///< PEM, the certificate chain to present; may be empty for clients
  std::string key_file;   ///< PEM
  std::string ca_file;    ///< PEM; the trusted certificate authorities
  /// ALPN, the best first, as on the wire: the length of each name, then the name. Not copied.
  const char* protocols = nullptr;
  int verify_mode = SSL_VERIFY_NONE;
  bool system_trust = false;         ///< without a ca_file the system's authorities are trusted
  unsigned int host_name_rules = 0;  ///< X509_CHECK_FLAG_...: how a certificate has to name a host
  TlsRules rules;                    ///< its revocation lists are reloaded with the other files
  /// Called after changed files were reloaded, or failed to load. May be empty.
  std::function<void(const Result<void>&)> reloaded;
};

/// TLS 1.2 or later, without resumption, so that every handshake is judged by the certificates in force. The files are checked
/// for each connection and read again when they have changed; a connection keeps what it was opened with, but see
/// revocation_of(). Files that are half-written, missing, expired or do not fit together leave the old ones in force, and
/// `reloaded` reports that once for each change. New revocations take effect even then. Not thread-safe.
class TlsContext {
 public:
  /// Errors: io_error, which names the file and what is wrong with it; invalid_argument for rules that cannot be enforced.
  [[nodiscard]] static Result<std::unique_ptr<TlsContext>> open(TlsSettings settings);

  /// For a connection that was accepted. Never NULL.
  [[nodiscard]] SslPtr accepting();
  /// For a connection to `host`, a name or a literal address, which the other side's certificate must name.
  [[nodiscard]] SslPtr connecting(const std::string& host);
  /// Reads the files again whether they seem to have changed or not. Returns false, without calling `reloaded`, if their contents
  /// are those in force. Errors: as for open().
  Result<bool> reload();
  /// Loads changed revocation lists and approved files. A server calls it often, so that these do not wait for the next connection.
  void sweep();

  /// From now on a changed certificate, key or CA file is loaded only once `is_approved` accepts digest_on_disk().
  void require_approval(std::function<bool(const std::string&)> is_approved) { is_approved_ = std::move(is_approved); }
  /// A context for trying out the files as they are now. It never reads them again. Errors: as for reload().
  [[nodiscard]] Result<std::unique_ptr<TlsContext>> candidate() const;
  /// The certificates that are in force now, with later revocations. It reads no files, so several threads may connect with it.
  [[nodiscard]] std::unique_ptr<TlsContext> frozen_copy() const;
  /// Of the certificate, the key and the CA file.
  [[nodiscard]] std::string digest_on_disk() const;
  [[nodiscard]] const std::string& digest_in_force() const { return digest_; }
  /// Valid until the files are loaded again.
  [[nodiscard]] SSL_CTX* native_handle() const { return context_.get(); }

 private:
  explicit TlsContext(TlsSettings settings) : settings_(std::move(settings)) {}
  [[nodiscard]] std::string stamp() const;
  [[nodiscard]] Result<SslContextPtr> load(bool may_prompt) const;
  [[nodiscard]] Result<void> read_files(SSL_CTX* context) const;
  void look_for_changes();
  [[nodiscard]] Result<SslContextPtr> load_successor(const std::string& digest) const;
  [[nodiscard]] bool may_load(const std::string& digest) const;
  void add_revocations();
  Result<bool> replace(const std::string& digest);
  void report(const Result<bool>& outcome) const;

  TlsSettings settings_;
  SslContextPtr context_;
  std::shared_ptr<LatestRules> latest_rules_;
  std::string stamp_;      ///< of the files as loaded, or as last failed
  std::string crl_stamp_;  ///< the same for the revocation lists alone
  std::string digest_;     ///< of the contents in force
  std::string crl_digest_;
  std::function<bool(const std::string&)> is_approved_;
  bool is_frozen_ = false;
};

/// True if `host` is a literal address and no name.
[[nodiscard]] bool is_address(const std::string& host);

/// The common name under which the other side's verified certificate logs in, by the rules of the TlsContext that made `ssl`. It
/// lives as long as `ssl`. Null if there is none.
[[nodiscard]] const ASN1_STRING* user_in_certificate(const SSL* ssl);

/// Why an open connection must be closed: its TlsContext has since loaded a list that revokes the other side's certificate. Says so
/// once for each reload, and is cheap otherwise. Call it on the connection's thread; the context may be on another, or gone.
[[nodiscard]] std::optional<std::string> revocation_of(SSL* ssl);

/// Why a handshake, a read or a write failed: whose certificate was refused and for what, or what else OpenSSL says. `code`: of its
/// error queue.
[[nodiscard]] std::string tls_failure(SSL* ssl, unsigned long code);
/// Whether that failure means that one side has refused the other's certificate, or the lack of one.
[[nodiscard]] bool is_certificate_refusal(SSL* ssl, unsigned long code);

}  // namespace conclave::net
