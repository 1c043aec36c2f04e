#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "http_client.hpp"

namespace conclave::location {

/// All headers to send with a request that has `signing`: its own, and those of AWS Signature Version 4. The path and the query are
/// signed as the URL has them. libcurl's signer is not used, because version 8.14 signs %2B in a query as %20.
[[nodiscard]] Result<std::vector<std::string>> signed_headers(const HttpRequest& request, ByteView body,
                                                              std::chrono::system_clock::time_point now);

}  // namespace conclave::location
