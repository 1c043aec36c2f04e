#pragma once

#include "conclave/program/connection.hpp"
#include "resources.hpp"

namespace conclave::kubernetes {

/// Tries the Secrets, the certificate and the bucket that the members would restart with. Errors: invalid_argument.
[[nodiscard]] Result<void> check_credentials(const program::ConnectionFlags& login, const Json& release);

}  // namespace conclave::kubernetes
