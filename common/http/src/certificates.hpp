#pragma once

#include <memory>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"
#include "conclave/http/counters.hpp"
#include "conclave/http/options.hpp"
#include "conclave/net/tls_context.hpp"

namespace conclave::http {

/// TLS of the port: HTTP/2 for those who ask for it, if `http2`, else HTTP/1.1. What becomes of changed files is logged and
/// counted; both must live as long.
[[nodiscard]] Result<std::unique_ptr<net::TlsContext>> open_certificates(const TlsFiles& files, bool http2, LogSink& log,
                                                                         Counters& counters);

}  // namespace conclave::http
