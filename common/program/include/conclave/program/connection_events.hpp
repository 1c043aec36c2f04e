#pragma once

#include <string>

#include "conclave/client.hpp"

namespace conclave::program {

/// The line that a daemon logs for an event of ClientOptions::on_news, such as "cannot reach the cluster: ...".
[[nodiscard]] std::string connection_event_text(const ConnectionEvent& event);

}  // namespace conclave::program
