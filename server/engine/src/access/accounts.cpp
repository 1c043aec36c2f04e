#include "accounts.hpp"

#include <algorithm>
#include <utility>

#include "tokens.hpp"

namespace conclave::engine {
namespace {

constexpr Duration watch_scan_interval = std::chrono::minutes(1);

bool needs_password(const AccessRequest& change) {
  return change.verb == mvcc::AccessVerb::user_password || (change.verb == mvcc::AccessVerb::user_add && !change.no_password);
}

}  // namespace

void Accounts::on_connected(const ClientConnected& connected) {
  addresses_[connected.connection] = connected.address;
  certificates_.on_connected(connected.connection, connected.protocol);
}

void Accounts::on_closed(ConnectionId connection) {
  addresses_.erase(connection);
  certificates_.forget(connection);
}

// --- Logins ---

bool Accounts::accepts_locally(ConnectionId connection, const LoginRequest& login) const {
  if (!login.token.empty()) return tokens_.verify(login.token).has_value();
  return login.password.empty() && context_.machine->user(login.user) != nullptr &&
         certificates_.logs_in_as(connection, login.user);
}

/// A member may not have applied a new user or password yet, so it makes a linearizable read before it rejects a login.
void Accounts::login(ConnectionId connection, RequestId request, LoginRequest login, bool locally) {
  if (!login.token.empty()) return login_by_token(connection, request, std::move(login.token));
  if (login.user.empty()) return reply_current_user(connection, request);
  // If access control was never configured, the login succeeds even without a leader.
  if (context_.machine->access().revision == 0 && !context_.core.leader()) return check_password(connection, request, login, false);
  // A password that has since been changed gains only this member's old state: every later request is checked against the
  // credential, and whatever needs a leader is checked on a current state.
  const bool cannot_read = (context_.health.is_leaderless() && !context_.core.leader()) || proposals_.is_quorum_exhausted();
  if (locally || (context_.machine->access().enabled && cannot_read)) return check_password(connection, request, login, true);
  reads_.ask_then(connection, request, {},
                  [this, connection, request, login = std::move(login)] { check_password(connection, request, login, false); });
}

/// The cluster may know the user or the password, so the client should try another member.
void Accounts::refuse_stale_login(ConnectionId connection, RequestId request) {
  context_.refuse(
      connection, request, Errc::no_leader,
      "this member has no leader, and its own state, which may be outdated, does not accept the user name and password");
}

/// While access control is off every login succeeds, and gets the user's namespace without proof.
void Accounts::accept_unverified(ConnectionId connection, RequestId request, const std::string& name) {
  const mvcc::UserRow* user = context_.machine->user(name);
  context_.reply(connection, request, LoggedIn{name, {}, user == nullptr ? std::string() : user->home, false});
}

/// Uses only this member's state, so that requests which need no leader work without one.
void Accounts::reply_current_user(ConnectionId connection, RequestId request) {
  const Identity& client = context_.clients.at(connection);
  const mvcc::Machine& machine = *context_.machine;
  if (const auto known = machine.permits(client.caller()); !known)
    return context_.refuse(connection, request, known.error().code, known.error().context);
  const mvcc::UserRow* user = machine.user(client.user);
  context_.reply(connection, request,
                 LoggedIn{client.user, {}, user == nullptr ? std::string() : user->home, machine.access().enabled});
}

void Accounts::login_by_token(ConnectionId connection, RequestId request, std::string token) {
  auto identity = tokens_.verify(token);
  if (identity) return accept_login(connection, request, std::move(*identity), std::move(token));
  reads_.ask_then(connection, request, {}, [this, connection, request, token = std::move(token)] {
    with_timeline(connection, request, [this, connection, request, token] { decide_token(connection, request, token); });
  });
}

void Accounts::decide_token(ConnectionId connection, RequestId request, const std::string& token) {
  auto identity = tokens_.verify(token);
  if (identity) return accept_login(connection, request, std::move(*identity), token);
  if (context_.machine->access().enabled)
    return context_.refuse(connection, request, identity.error().code, identity.error().context);
  const auto said = read_token(token);
  accept_unverified(connection, request, said ? said->user : std::string());
}

void Accounts::with_timeline(ConnectionId connection, RequestId request, std::function<void()> then) {
  if (!tokens_.awaits_timeline()) return then();
  if (held_.size() >= context_.config.reads_waiting_max)
    return context_.refuse(connection, request, Errc::overloaded,
                           "too many logins are waiting for the cluster to start; retry later");
  held_.push_back({connection, request, context_.now, std::move(then)});
}

void Accounts::resume_held() {
  for (Held& held : std::exchange(held_, {})) {
    if (!context_.clients.contains(held.connection)) continue;
    if (!tokens_.awaits_timeline()) {
      held.resume();
    } else if (context_.now - held.since >= context_.config.forward_patience) {
      context_.refuse(held.connection, held.request, Errc::no_leader,
                      "cannot log in until a leader has committed the cluster's timeline id; retry later");
    } else {
      held_.push_back(std::move(held));
    }
  }
}

void Accounts::tick(const WatchFeed& watches) {
  resume_held();
  tokens_.tick();
  if (context_.now < next_watch_scan_) return;
  next_watch_scan_ = context_.now + watch_scan_interval;
  for (auto& [connection, client] : context_.clients) {
    if (client.proof == Identity::Proof::token && watches.watch_count(connection) != 0) static_cast<void>(tokens_.use(client));
  }
}

void Accounts::check_password(ConnectionId connection, RequestId request, const LoginRequest& login, bool stale) {
  const mvcc::UserRow* user = tokens_.find_user(login.user);
  if (user == nullptr && !context_.machine->access().enabled) return accept_unverified(connection, request, login.user);
  const bool shown_by_certificate = login.password.empty() && certificates_.logs_in_as(connection, login.user);
  if (user != nullptr && shown_by_certificate)  // the client only wants its namespace
    return context_.reply(connection, request, LoggedIn{user->name, {}, user->home, context_.machine->access().enabled});
  // An unknown user takes as long as a wrong password, so that timing does not reveal which users exist.
  Waiting waiting{connection, request, login.user, user == nullptr ? 0 : user->credential, {}, true, stale};
  // The configured password has no verifier. Its check waits for a hash all the same, so that guessing it is no faster.
  const bool is_configured = tokens_.is_configured_root(user);
  const auto digest = [this](ByteView password) { return context_.ports.passwords.sign(context_.config.login_secret, password); };
  waiting.has_configured_password = is_configured && digest(login.password) == digest(context_.config.root_password);
  context_.ports.passwords.check(
      await_password(std::move(waiting)),
      {login.user, addresses_[connection], user == nullptr || is_configured ? std::string() : user->verifier, login.password});
}

std::uint64_t Accounts::await_password(Waiting waiting) {
  waiting_.emplace(next_ticket_, std::move(waiting));
  return next_ticket_++;
}

void Accounts::accept_login(ConnectionId connection, RequestId request, Identity identity, std::string token) {
  const auto client = context_.clients.find(connection);
  if (client == context_.clients.end()) return;
  certificates_.forget(connection);
  client->second = std::move(identity);
  static_cast<void>(tokens_.use(client->second));
  const mvcc::UserRow& user = *tokens_.find_user(client->second.user);
  context_.reply(connection, request, LoggedIn{user.name, std::move(token), user.home, context_.machine->access().enabled});
}

void Accounts::on_password_done(PasswordDone& done) {
  const auto found = waiting_.find(done.token);
  if (found == waiting_.end()) return;
  const Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  if (!context_.clients.contains(waiting.connection)) return;
  if (!done.ok && done.error != Errc::unauthenticated)
    return context_.refuse(waiting.connection, waiting.request, done.error, "too many password checks are queued; retry later");
  if (!waiting.is_login) return submit(waiting.connection, waiting.request, waiting.change, done.verifier);
  with_timeline(waiting.connection, waiting.request, [this, waiting, is_right = done.ok || waiting.has_configured_password] {
    finish_password_login(waiting, is_right);
  });
}

void Accounts::finish_password_login(const Waiting& waiting, bool is_right) {
  const mvcc::UserRow* user = tokens_.find_user(waiting.user);
  const bool accepted = is_right && user != nullptr && user->credential == waiting.credential;
  if (!accepted && waiting.stale) return refuse_stale_login(waiting.connection, waiting.request);
  if (!is_right && !context_.machine->access().enabled) return accept_unverified(waiting.connection, waiting.request, waiting.user);
  if (!accepted)
    return context_.refuse(waiting.connection, waiting.request, Errc::unauthenticated,
                           std::string(mvcc::access_text::login_failed));
  accept_login(waiting.connection, waiting.request, {user->name, user->credential}, tokens_.issue(*user));
}

Result<void> Accounts::admit(ConnectionId connection, bool is_renewal) {
  Identity& client = context_.clients.at(connection);
  if (!tokens_.use(client)) return fail(Errc::unauthenticated, std::string(mvcc::access_text::invalid_token));
  const mvcc::UserRow* user = context_.machine->user(client.user);
  if (user == nullptr || user->rate == 0) return {};
  Second& second = seconds_[user->name];
  if (context_.now - second.began >= seconds(1)) second = {context_.now, 0};
  if (++(is_renewal ? second.renewals : second.requests) <= user->rate) return {};
  return fail(Errc::overloaded,
              "rate limit exceeded: this user may send " + std::to_string(user->rate) + " requests per second to each member");
}

// --- Changes ---

void Accounts::change(ConnectionId connection, RequestId request, AccessRequest change) {
  if (!needs_password(change)) return submit(connection, request, change, {});
  if (change.password.empty()) return context_.refuse(connection, request, Errc::invalid_argument, "a password is required");
  // The state machine decides. This early check keeps unauthorized users from having passwords hashed.
  const auto may = context_.machine->permits_all(context_.clients.at(connection).caller(), "change who may do what");
  if (!may) return context_.refuse(connection, request, may.error().code, may.error().context);
  std::string password = std::exchange(change.password, {});
  context_.ports.passwords.make(await_password({connection, request, {}, 0, std::move(change), false}), std::move(password));
}

void Accounts::submit(ConnectionId connection, RequestId request, const AccessRequest& change, const std::string& verifier) {
  const mvcc::AccessChange command{
      change.verb,         change.user, change.role,        verifier,          {change.kind, change.begin, change.end},
      change.permission,   change.rate, change.quota.bytes, change.quota.keys, change.quota.leases,
      change.quota.watches};
  proposals_.submit({context_.clients.at(connection), context_.ports.batches.access_change(command), false, false, connection,
                     false, false, context_.usage.flow_of(connection, 0)},
                    [this, connection, request](const Outcome& outcome) {
                      if (outcome) return context_.reply(connection, request, *outcome);
                      context_.refuse(connection, request, outcome.error().code, outcome.error().context);
                    });
}

}  // namespace conclave::engine
