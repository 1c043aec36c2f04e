#include "conclave/program/connection_events.hpp"

namespace conclave::program {

std::string connection_event_text(const ConnectionEvent& event) {
  switch (event.kind) {
    case ConnectionEvent::Kind::unreachable: {
      // A member with TLS closes a connection that begins in the clear.
      const bool is_reset = event.why.ends_with("Connection reset by peer");
      return "cannot reach the cluster: " + event.why + (is_reset ? "; if the members use TLS, pass --cacert" : "");
    }
    case ConnectionEvent::Kind::reachable: return "connected to the cluster";
    case ConnectionEvent::Kind::files_not_read: return "cannot load the changed TLS files: " + event.why;
    case ConnectionEvent::Kind::replaced: return "the cluster was replaced: " + event.why;
    case ConnectionEvent::Kind::login_refused: return "cannot log in: " + event.why;
    case ConnectionEvent::Kind::warning: break;
  }
  return event.why;
}

}  // namespace conclave::program
