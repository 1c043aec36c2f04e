#include "service_manager.hpp"

#include <systemd/sd-daemon.h>

namespace conclave::app {

// systemd itself reports a notification that did not arrive, as a timeout of the start.
void notify_ready() { static_cast<void>(sd_notify(0, "READY=1")); }

}  // namespace conclave::app
