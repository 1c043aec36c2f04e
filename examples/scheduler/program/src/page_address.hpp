#pragma once

#include <cstdint>
#include <string>

#include "session.hpp"

namespace conclave::scheduler {

/// Keeps the address of this process's web page in the store until `session` closes, so that the cluster's dashboard can link to
/// it. Failures are not reported: an API that only serves its callers' logins has no user that could write the key.
void publish_page_address(const Session& session, const std::string& host, std::uint16_t port, bool has_tls);

}  // namespace conclave::scheduler
