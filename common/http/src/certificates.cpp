#include "certificates.hpp"

namespace conclave::http {
namespace {

/// What is spoken, the preferred first.
const char* protocols_of(const Options& options) {
  const char* const with_http2 = options.take_native ? "\002h2\010http/1.1\012conclave/1" : "\002h2\010http/1.1";
  return options.http2 ? with_http2 : with_http2 + 3;
}

int verify_mode_of(const TlsFiles& files) {
  if (files.trusted_ca_file.empty()) return SSL_VERIFY_NONE;
  return SSL_VERIFY_PEER | (files.require_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
}

}  // namespace

Result<std::unique_ptr<net::TlsContext>> open_certificates(const Options& options, LogSink& log, Counters& counters) {
  const TlsFiles& files = options.tls;
  net::TlsSettings settings;
  settings.cert_file = files.cert_file;
  settings.key_file = files.key_file;
  settings.ca_file = files.trusted_ca_file;
  settings.protocols = protocols_of(options);
  settings.verify_mode = verify_mode_of(files);
  settings.rules = files.rules;
  settings.reloaded = [file = files.cert_file, &log, &counters](const Result<void>& outcome) {
    if (outcome) return log.info("HTTP certificates reloaded", {{"file", file}});
    ++counters.certificates_failed;
    log.error("HTTP certificates not reloaded, the old ones stay in force", {{"why", outcome.error().context}});
  };
  auto context = net::TlsContext::open(std::move(settings));
  if (context) (*context)->require_approval(files.is_approved);
  return context;
}

}  // namespace conclave::http
