#pragma once

#include <memory>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/http/counters.hpp"
#include "conclave/http/options.hpp"
#include "conclave/net/tls_context.hpp"

namespace conclave::http {

/// TLS of the port, with the ALPN names of the protocols that it serves. What becomes of changed files is logged and
/// counted; both must live as long.
[[nodiscard]] Result<std::unique_ptr<net::TlsContext>> open_certificates(const Options& options, LogSink& log,
                                                                         Counters& counters);

}  // namespace conclave::http
