#pragma once

#include "conclave/app/option_types.hpp"
#include "doctor.hpp"
#include "metrics_port.hpp"

namespace conclave::app {

/// For a member that has stopped, or cannot start, for `why`. If that is damage in its data directory, and the others can admit it
/// again, it gives up the directory; true then. Blocks while they may come to. The directory is closed; `metrics_port` may be null.
[[nodiscard]] bool give_up_if_damaged(Options options, const Error& why, MetricsPort* metrics_port, Doctor& doctor, LogSink& log);

}  // namespace conclave::app
