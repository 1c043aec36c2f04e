#pragma once

#include <string>
#include <thread>

#include "conclave/app/option_types.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/result.hpp"

/// What the member tells systemd. Nothing is sent without the variable NOTIFY_SOCKET.
namespace conclave::app {

[[nodiscard]] bool has_service_manager();

/// Ends the start of a unit with Type=notify, which systemd otherwise stops after a timeout. `systemctl status` shows `status`.
void notify_ready(const std::string& status);
void notify_status(const std::string& status);

/// Lets `systemctl start` succeed for a member whose start takes long, for example because it loads a large state. Checks the
/// ports and files that the member would otherwise open only after its data, then reports readiness after some seconds, unless the
/// result has been destroyed. Errors: those of the settings.
[[nodiscard]] Result<std::jthread> notify_ready_if_slow(const Options& options, LogSink& log);

}  // namespace conclave::app
