#include "certificate_logins.hpp"

namespace conclave::engine {
namespace {

/// No user has it, because credentials are revisions of the rules.
constexpr std::uint64_t credential_of_nobody = mvcc::credential_of_member - 1;

}  // namespace

void CertificateLogins::on_connected(ConnectionId connection, ClientProtocol protocol) {
  Identity& client = context_.clients.at(connection);
  if (client.user.empty() || context_.config.certificates_replace_passwords) return;
  connections_[connection] = {client.user, protocol};
  client = identity_for(client.user);
}

void CertificateLogins::on_access_changed() {
  for (const auto& [connection, presented] : connections_) context_.clients.at(connection) = identity_for(presented.name);
}

Identity CertificateLogins::identity_for(const std::string& name) const {
  const mvcc::UserRow* user = context_.machine->user(name);
  if (user != nullptr && user->verifier.empty()) return {name, user->credential};
  if (user != nullptr && context_.machine->access().enabled) return {};
  // While access control is off, the name still decides who owns a lease.
  return {name, credential_of_nobody};
}

bool CertificateLogins::logs_in_as(ConnectionId connection, const std::string& user) const {
  const auto client = context_.clients.find(connection);
  if (client == context_.clients.end() || client->second.user != user) return false;
  const std::uint64_t credential = client->second.credential;
  return connections_.contains(connection) ? credential != credential_of_nobody : credential == mvcc::credential_of_certificate;
}

bool CertificateLogins::names_unknown_user(ConnectionId connection) const {
  return context_.machine->access().enabled && context_.clients.at(connection).credential == credential_of_nobody;
}

Result<void> CertificateLogins::check(ConnectionId connection) const {
  const auto found = connections_.find(connection);
  if (found == connections_.end() || found->second.protocol != ClientProtocol::native) return {};
  if (!context_.clients.at(connection).user.empty()) return {};
  return fail(Errc::unauthenticated, "the user \"" + found->second.name +
                                         "\" has a password, so a certificate does not log it in; " +
                                         "give the user name and the password, or start the members with --client-cert-auth");
}

}  // namespace conclave::engine
