#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/base/tls_rules.hpp"

namespace conclave::net {

/// Enough of a revocation file to compare it with that of another machine. Empty without a file.
struct RevocationSummary {
  std::vector<std::string> serials;  ///< each once, in the form of serial_id()
  std::uint32_t checksum = 0;        ///< of those, whatever their order and the file's encoding
  std::int64_t issued = 0;           ///< the date of the newest list, in seconds since 1970
};

/// Reads `rules.crl_file`. Errors: io_error.
[[nodiscard]] Result<RevocationSummary> summarize_revocations(const TlsRules& rules);

}  // namespace conclave::net
