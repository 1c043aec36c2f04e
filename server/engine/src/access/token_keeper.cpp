#include "token_keeper.hpp"

#include <vector>

#include "tokens.hpp"

namespace conclave::engine {
namespace {

/// A token lasts at least this long after each use. The rest of mvcc::token_lifetime is the time between two renewals.
constexpr milliseconds token_idle_min = std::chrono::hours(1);
constexpr Duration renewal_retry_pause = seconds(1);
constexpr Duration renewal_refused_pause = std::chrono::minutes(5);

/// No stored user has it, because credentials are revisions of the rules. So such a login ends when access control is turned on.
constexpr std::uint64_t credential_of_configured_root = mvcc::credential_of_member - 2;

Unexpected invalid_token() { return fail(Errc::unauthenticated, std::string(mvcc::access_text::invalid_token)); }

}  // namespace

TokenKeeper::TokenKeeper(Context& context, Proposals& proposals, const LeaseKeeper& leases)
    : context_(context), proposals_(proposals), leases_(leases) {
  configured_root_.name = mvcc::root_name;
  configured_root_.verifier = context.config.root_password;  // only part of the key that signs its tokens
  configured_root_.credential = credential_of_configured_root;
}

const mvcc::UserRow* TokenKeeper::find_user(ByteView name) const {
  if (const mvcc::UserRow* stored = context_.machine->user(name)) return stored;
  const bool stands_in = name == mvcc::root_name && !context_.config.root_password.empty() && !context_.machine->access().enabled;
  return stands_in ? &configured_root_ : nullptr;
}

std::string TokenKeeper::key_of(const mvcc::UserRow& user) const { return context_.timeline.login_secret + user.verifier; }

std::string TokenKeeper::issue(const mvcc::UserRow& user) const {
  const Token token{user.name, user.credential, leases_.time() + mvcc::token_lifetime, context_.timeline.id};
  return write_token(token, key_of(user), context_.ports.passwords);
}

Result<Identity> TokenKeeper::verify(ByteView text) const {
  const auto token = read_token(text);
  if (!token) return invalid_token();
  if (token->timeline != context_.timeline.id) {
    return fail(Errc::unauthenticated, std::string(mvcc::access_text::invalid_token) + ": the token is from timeline " +
                                           to_string(token->timeline) + ", and this cluster has timeline " +
                                           to_string(context_.timeline.id) + "; log in again");
  }
  const mvcc::UserRow* user = find_user(token->user);
  if (user == nullptr || user->verifier.empty() || user->credential != token->credential) return invalid_token();
  if (!is_signed(text, key_of(*user), context_.ports.passwords)) return invalid_token();
  const ClusterTime until = context_.machine->token_expiry(user->name, token->until);
  if (until <= leases_.time()) return invalid_token();
  if (is_configured_root(user)) return Identity{user->name, user->credential};  // the state machine renews no such token
  return Identity{user->name, user->credential, until, token->until, Identity::Proof::token};
}

bool TokenKeeper::use(Identity& client) {
  if (client.proof == Identity::Proof::other) return true;
  const ClusterTime now = leases_.time();
  if (client.until - now >= token_idle_min) return true;
  client.until = context_.machine->token_expiry(client.user, client.signed_until);
  if (client.until <= now) return false;
  if (client.until - now >= token_idle_min) return true;
  const TokenId id{client.user, client.signed_until};
  if (renewals_.try_emplace(id).second) send_renewal(id);
  return true;
}

void TokenKeeper::send_renewal(const TokenId& id) {
  mvcc::AccessChange renewal;
  renewal.verb = mvcc::AccessVerb::token_renew;
  renewal.user = id.first;
  renewal.rate = static_cast<std::uint64_t>(to_millis(id.second));
  renewals_[id] = {};
  proposals_.submit({Identity::of_member(), context_.ports.batches.access_change(renewal), true, false, std::nullopt},
                    [this, id](const Outcome& outcome) {
                      if (!outcome) {
                        renewals_[id] = {context_.now + renewal_retry_pause, false};
                      } else if (const auto* refused = std::get_if<mvcc::Refused>(&(*outcome)->body)) {
                        context_.log.warning("token not renewed", {{"user", id.first}, {"why", refused->context}});
                        renewals_[id] = {context_.now + renewal_refused_pause, true};
                      } else {
                        renewals_.erase(id);
                      }
                    });
}

void TokenKeeper::tick() {
  if (renewals_.empty() || context_.now < next_retries_) return;
  next_retries_ = context_.now + renewal_retry_pause;
  std::vector<TokenId> again;
  std::erase_if(renewals_, [&](const auto& item) {
    const auto& [id, renewal] = item;
    if (!renewal.due || context_.now < *renewal.due) return false;
    if (renewal.refused || context_.machine->token_expiry(id.first, id.second) <= leases_.time()) return true;
    again.push_back(id);
    return false;
  });
  for (const TokenId& id : again) send_renewal(id);
}

}  // namespace conclave::engine
