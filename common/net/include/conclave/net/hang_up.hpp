#pragma once

#include <poll.h>

namespace conclave::net {

/// Whether the other side has closed the connection, even if its bytes are still unread. It does not wait.
///
/// A server asks this before a TLS handshake. Once its queue is longer than its clients' timeout, it would otherwise spend all its
/// time on clients that have given up, and their retries would keep it there.
[[nodiscard]] inline bool has_hung_up(int socket) {
  pollfd asked{socket, POLLRDHUP, 0};
  return ::poll(&asked, 1, 0) == 1;
}

}  // namespace conclave::net
