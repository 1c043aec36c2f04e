#pragma once

#include <memory>
#include <string>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/net/tls_context.hpp"
#include "conclave/transport/config.hpp"
#include "conclave/transport/counters.hpp"

namespace conclave::transport {

using net::SslPtr;

/// Whom a TLS side trusts and what it demands.
enum class TlsPolicy {
  clients,           ///< a client's certificate is verified if it shows one
  clients_verified,  ///< and it must show one
  peers,             ///< mutual, and the protocol name must be agreed
};

/// TLS for one port, with the protocol name `conclave/1`. What becomes of changed files is logged and counted; both must live as
/// long.
[[nodiscard]] Result<std::unique_ptr<net::TlsContext>> open_tls(const TlsFiles& files, TlsPolicy policy, LogSink& log,
                                                                Counters& counters);

void report_failed_reload(const Error& why, LogSink& log, Counters& counters);

/// Whether a certificate is valid for `host`, a name or an address.
[[nodiscard]] bool names_host(X509* certificate, const std::string& host);
/// The common name of the certificate the other side showed and that was verified; else empty.
[[nodiscard]] std::string verified_common_name(SSL* ssl);
/// Whether the side that connected may be the member at `host` (a name or an address): its certificate names that host. Where
/// members have separate certificates for connecting, one without any host will do, as in etcd. `own` are this member's files.
[[nodiscard]] bool may_be_peer_at(SSL* ssl, const std::string& host, const TlsFiles& own);

}  // namespace conclave::transport
