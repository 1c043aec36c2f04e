#include "accounts.hpp"

#include <algorithm>
#include <utility>

#include "tokens.hpp"

namespace conclave::engine {
namespace {

constexpr milliseconds token_lifetime = std::chrono::hours(1);
constexpr MachineVersion access_since{3};

bool needs_password(const AccessRequest& change) {
  return change.verb == mvcc::AccessVerb::user_password || (change.verb == mvcc::AccessVerb::user_add && !change.no_password);
}

}  // namespace

// --- Logins ---

/// A member may not have heard yet of a user or a new password: before it refuses, it looks at the newest state.
void Accounts::login(ConnectionId connection, RequestId request, LoginRequest login) {
  if (!login.token.empty()) {
    if (login_by_token(connection, request, login.token)) return;
    return reads_.ask_then(connection, request, {}, [this, connection, request, token = std::move(login.token)] {
      if (login_by_token(connection, request, token)) return;
      if (!context_.machine->access().enabled) {
        const auto said = read_token(token);
        return let_in(connection, request, said ? said->user : std::string());
      }
      context_.refuse(connection, request, Errc::unauthenticated, std::string(mvcc::access_text::invalid_token));
    });
  }
  if (login.user.empty()) return introduce(connection, request);
  // Where there never was a rule, a password needs no leader to count for nothing.
  if (context_.machine->access().revision == 0 && !context_.core.leader()) return let_in(connection, request, login.user);
  reads_.ask_then(connection, request, {},
                  [this, connection, request, login = std::move(login)] { check_password(connection, request, login); });
}

/// While access control is off nobody is turned away, and nobody has to prove anything to get to the own home.
void Accounts::let_in(ConnectionId connection, RequestId request, const std::string& name) {
  const mvcc::UserRow* user = context_.machine->user(name);
  context_.reply(connection, request, LoggedIn{name, {}, user == nullptr ? std::string() : user->home, false});
}

/// As far as this member's state goes: what needs no leader goes on without one.
void Accounts::introduce(ConnectionId connection, RequestId request) {
  const Identity& client = context_.clients.at(connection);
  const mvcc::Machine& machine = *context_.machine;
  if (const auto known = machine.permits(client.caller()); !known)
    return context_.refuse(connection, request, known.error().code, known.error().context);
  const mvcc::UserRow* user = machine.user(client.user);
  context_.reply(connection, request,
                 LoggedIn{client.user, {}, user == nullptr ? std::string() : user->home, machine.access().enabled});
}

bool Accounts::login_by_token(ConnectionId connection, RequestId request, const std::string& text) {
  const auto token = read_token(text);
  const mvcc::UserRow* user = token ? context_.machine->user(token->user) : nullptr;
  if (user == nullptr || user->credential != token->credential || token->until <= leases_.time()) return false;
  if (!is_signed(text, user->verifier, context_.ports.passwords)) return false;
  welcome(connection, request, *user, token->until);
  return true;
}

void Accounts::check_password(ConnectionId connection, RequestId request, const LoginRequest& login) {
  const mvcc::UserRow* user = context_.machine->user(login.user);
  if (user == nullptr && !context_.machine->access().enabled) return let_in(connection, request, login.user);
  const auto client = context_.clients.find(connection);
  const bool shown_by_certificate = login.password.empty() && client != context_.clients.end() &&
                                    client->second.user == login.user &&
                                    client->second.credential == mvcc::credential_of_certificate;
  if (user != nullptr && shown_by_certificate)  // it asks for its home
    return context_.reply(connection, request, LoggedIn{user->name, {}, user->home, context_.machine->access().enabled});
  // A user that is not there takes as long as a wrong password, so that nobody finds out who is.
  Waiting waiting{connection, request, login.user, user == nullptr ? 0 : user->credential, {}, true};
  ask(std::move(waiting), user == nullptr ? std::string() : user->verifier, login.password);
}

void Accounts::ask(Waiting waiting, std::string verifier, std::string password) {
  const std::uint64_t ticket = next_ticket_++;
  const bool is_login = waiting.is_login;
  waiting_.emplace(ticket, std::move(waiting));
  if (is_login) return context_.ports.passwords.check(ticket, {{}, {}, std::move(verifier), std::move(password)});
  context_.ports.passwords.make(ticket, std::move(password));
}

void Accounts::welcome(ConnectionId connection, RequestId request, const mvcc::UserRow& user, ClusterTime until) {
  const auto client = context_.clients.find(connection);
  if (client == context_.clients.end()) return;
  client->second.user = user.name;
  client->second.credential = user.credential;
  client->second.until = until;
  // One that was made of another does not outlive it: sooner or later the password is asked for.
  const Token token{user.name, user.credential, std::min(until, leases_.time() + token_lifetime)};
  context_.reply(connection, request,
                 LoggedIn{user.name, write_token(token, user.verifier, context_.ports.passwords), user.home,
                          context_.machine->access().enabled});
}

void Accounts::on_password_done(PasswordDone& done) {
  const auto found = waiting_.find(done.token);
  if (found == waiting_.end()) return;
  const Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  if (!context_.clients.contains(waiting.connection)) return;
  if (!done.ok && done.error != Errc::unauthenticated)
    return context_.refuse(waiting.connection, waiting.request, done.error, "too many passwords wait to be looked at");
  if (!waiting.is_login) return submit(waiting.connection, waiting.request, waiting.change, done.verifier);
  const mvcc::UserRow* user = context_.machine->user(waiting.user);
  if (!done.ok && !context_.machine->access().enabled) return let_in(waiting.connection, waiting.request, waiting.user);
  if (!done.ok || user == nullptr || user->credential != waiting.credential)
    return context_.refuse(waiting.connection, waiting.request, Errc::unauthenticated,
                           std::string(mvcc::access_text::login_failed));
  welcome(waiting.connection, waiting.request, *user, ClusterTime::max());
}

Result<void> Accounts::admit(ConnectionId connection) {
  const Identity& client = context_.clients.at(connection);
  if (client.until <= leases_.time()) return fail(Errc::unauthenticated, std::string(mvcc::access_text::invalid_token));
  const mvcc::UserRow* user = context_.machine->user(client.user);
  if (user == nullptr || user->rate == 0) return {};
  Second& second = seconds_[user->name];
  if (context_.now - second.began >= seconds(1)) second = {context_.now, 0};
  if (++second.requests <= user->rate) return {};
  return fail(Errc::overloaded, "the rate of this user is " + std::to_string(user->rate) + " requests a second at each member");
}

// --- Changes ---

void Accounts::change(ConnectionId connection, RequestId request, AccessRequest change) {
  if (const auto why = context_.too_new(access_since)) return context_.refuse(connection, request, Errc::unsupported, *why);
  if (!needs_password(change)) return submit(connection, request, change, {});
  if (change.password.empty()) return context_.refuse(connection, request, Errc::invalid_argument, "a password is missing");
  // The state machine decides it. This keeps those from working who may not change anything.
  const auto may = context_.machine->permits_all(context_.clients.at(connection).caller(), "change who may do what");
  if (!may) return context_.refuse(connection, request, may.error().code, may.error().context);
  std::string password = std::exchange(change.password, {});
  ask({connection, request, {}, 0, std::move(change), false}, {}, std::move(password));
}

void Accounts::submit(ConnectionId connection, RequestId request, const AccessRequest& change, const std::string& verifier) {
  const mvcc::AccessChange command{
      change.verb,         change.user, change.role,        verifier,          {change.kind, change.begin, change.end},
      change.permission,   change.rate, change.quota.bytes, change.quota.keys, change.quota.leases,
      change.quota.watches};
  proposals_.submit({context_.clients.at(connection), context_.ports.batches.access_change(command), false, false, connection},
                    [this, connection, request](const Outcome& outcome) {
                      if (outcome) return context_.reply(connection, request, *outcome);
                      context_.refuse(connection, request, outcome.error().code, outcome.error().context);
                    });
}

}  // namespace conclave::engine
