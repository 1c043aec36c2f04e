#pragma once

#include <unistd.h>

#include <string>

#include "conclave/net/tls_context.hpp"

namespace conclave::net {

/// A connection on its way from the server that accepted it to the one that speaks its protocol. It belongs to no thread or event
/// loop, and is closed if nobody takes its descriptor.
struct AcceptedConnection {
  AcceptedConnection() = default;
  ~AcceptedConnection() {
    if (descriptor >= 0) ::close(descriptor);
  }
  AcceptedConnection(const AcceptedConnection&) = delete;
  AcceptedConnection& operator=(const AcceptedConnection&) = delete;

  int descriptor = -1;  ///< of a TCP or Unix socket
  SslPtr ssl;           ///< after its handshake; null without TLS
  std::string input;    ///< already read, and decrypted
};

}  // namespace conclave::net
