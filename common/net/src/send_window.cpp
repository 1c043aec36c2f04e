#include "conclave/net/send_window.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

namespace conclave::net {

SendWindow::SendWindow(int descriptor, std::size_t bytes) : descriptor_(descriptor), bytes_(bytes), left_(bytes) {
  const int unsent_max = static_cast<int>(bytes);
  // A Unix socket lacks the option, and is bounded by its own buffer.
  static_cast<void>(::setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max));
}

std::size_t SendWindow::room(std::size_t wanted) {
  pollfd socket{descriptor_, POLLOUT, 0};
  // A broken socket counts as writable, so that the write reports its error.
  if (wanted > left_ && (descriptor_ < 0 || ::poll(&socket, 1, 0) != 0)) left_ = bytes_;
  return std::min(wanted, left_);
}

}  // namespace conclave::net
