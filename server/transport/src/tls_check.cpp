#include "conclave/transport/tls_check.hpp"

#include <openssl/err.h>

#include <new>

#include "conclave/base/address.hpp"
#include "tls.hpp"

namespace conclave::transport {
namespace {

/// `presented` is the file of the certificate that `side` judges.
Result<void> continue_handshake(SSL* side, const std::string& presented, const char* role) {
  ERR_clear_error();
  const int outcome = SSL_get_error(side, SSL_do_handshake(side));
  if (outcome == SSL_ERROR_NONE || outcome == SSL_ERROR_WANT_READ || outcome == SSL_ERROR_WANT_WRITE) return {};
  return fail(
      SSL_get_verify_result(side) == X509_V_ERR_INVALID_PURPOSE ? Errc::unsupported : Errc::unauthenticated,
      "other members would refuse " + presented + " when this member " + role + ": " + net::tls_failure(side, ERR_get_error()));
}

}  // namespace

Result<void> check_peer_certificates(const Config& config) {
  const auto address = parse_address(config.address, true);
  if (!config.peer_tls.enabled() || !address) return {};
  TlsFiles files = config.peer_tls;
  files.rules.allowed_common_names.clear();  // the lists may name only the other members
  files.rules.allowed_hosts.clear();
  NullLogSink log;
  Counters counters;
  const auto listener = open_tls(files, TlsPolicy::peers, log, counters);
  if (!listener) return fail(listener.error());
  const auto caller = open_tls(files.for_connecting(), TlsPolicy::peers, log, counters);
  if (!caller) return fail(caller.error());
  const SslPtr server = (*listener)->accepting();
  const SslPtr client = (*caller)->connecting(address->host);
  BIO* server_end = nullptr;
  BIO* client_end = nullptr;
  if (BIO_new_bio_pair(&server_end, 0, &client_end, 0) != 1) throw std::bad_alloc();
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_bio(client.get(), client_end, client_end);
  const std::string client_file = files.for_connecting().cert_file;
  constexpr int flights_max = 32;
  for (int flight = 0; flight < flights_max; ++flight) {
    if (auto done = continue_handshake(client.get(), files.cert_file, "accepts a connection"); !done) return done;
    if (auto done = continue_handshake(server.get(), client_file, "connects"); !done) return done;
  }
  if (may_be_peer_at(server.get(), address->host, files)) return {};
  return fail(Errc::unauthenticated, "other members would refuse " + client_file + ": it is not valid for " + address->host);
}

}  // namespace conclave::transport
