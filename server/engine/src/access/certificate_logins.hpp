#pragma once

#include <map>
#include <string>

#include "conclave/engine/event.hpp"
#include "context.hpp"

namespace conclave::engine {

/// Unless Config::certificates_replace_passwords is set, a certificate logs in only as a user who has no password. Such a
/// connection carries that user's credential, as after a login. So the state machine refuses its commands once the user has a
/// password, even if this member has not applied that change yet.
class CertificateLogins {
 public:
  explicit CertificateLogins(Context& context) : context_(context) {}

  /// Requires that Context::clients has the connection, with the name from its certificate.
  void on_connected(ConnectionId connection, ClientProtocol protocol);
  /// The connection has closed, or has logged in with a password or a token.
  void forget(ConnectionId connection) { connections_.erase(connection); }
  void on_access_changed();

  [[nodiscard]] bool logs_in_as(ConnectionId connection, const std::string& user) const;
  /// Whether the certificate names a user that this member does not know, perhaps because it lags.
  [[nodiscard]] bool names_unknown_user(ConnectionId connection) const;
  /// Explains to a native client why its certificate does not count. etcd's clients expect the error for a missing user name.
  [[nodiscard]] Result<void> check(ConnectionId connection) const;

 private:
  struct Presented {
    std::string name;
    ClientProtocol protocol = ClientProtocol::native;
  };

  [[nodiscard]] Identity identity_for(const std::string& name) const;

  Context& context_;
  std::map<ConnectionId, Presented> connections_;
};

}  // namespace conclave::engine
