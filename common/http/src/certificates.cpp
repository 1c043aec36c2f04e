#include "certificates.hpp"

namespace conclave::http {
namespace {

/// What is spoken, the preferred first.
constexpr const char* both_protocols = "\x02h2\x08http/1.1";
constexpr const char* http1_alone = both_protocols + 3;

int verify_mode_of(const TlsFiles& files) {
  if (files.trusted_ca_file.empty()) return SSL_VERIFY_NONE;
  return SSL_VERIFY_PEER | (files.require_client_cert ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
}

}  // namespace

Result<std::unique_ptr<net::TlsContext>> open_certificates(const TlsFiles& files, bool http2, LogSink& log, Counters& counters) {
  net::TlsSettings settings;
  settings.cert_file = files.cert_file;
  settings.key_file = files.key_file;
  settings.ca_file = files.trusted_ca_file;
  settings.protocols = http2 ? both_protocols : http1_alone;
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
