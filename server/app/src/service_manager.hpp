#pragma once

namespace conclave::app {

/// Tells systemd that the member serves clients. A unit with Type=notify, as etcd's is, waits for that and otherwise stops the
/// member. Does nothing without the variable NOTIFY_SOCKET.
void notify_ready();

}  // namespace conclave::app
