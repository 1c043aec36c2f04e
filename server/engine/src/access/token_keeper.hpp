#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "context.hpp"
#include "leases/lease_keeper.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Issues, verifies and renews login tokens (docs/decisions/0110-permissions-are-checked-in-the-state-machine.md).
///
/// A token names the timeline and is signed with the timeline's secret and the user's verifier. The verifier alone would not do,
/// because it is in every backup. Using a token extends it through the log, so that every member knows the new expiry.
class TokenKeeper {
 public:
  TokenKeeper(Context& context, Proposals& proposals, const LeaseKeeper& leases);

  /// The user that a login names, or null. While access control is off and the state has no user root, Config::root_password logs
  /// in as root. Otherwise a member that demands a certificate or a password would lock out the operator who wants to add that
  /// user.
  [[nodiscard]] const mvcc::UserRow* find_user(ByteView name) const;
  [[nodiscard]] bool is_configured_root(const mvcc::UserRow* user) const { return user == &configured_root_; }

  /// The timeline is not applied yet. No token can be issued or verified meanwhile.
  [[nodiscard]] bool awaits_timeline() const { return context_.timeline.id.is_zero(); }

  /// Requires !awaits_timeline().
  [[nodiscard]] std::string issue(const mvcc::UserRow& user) const;
  /// The login that the token proves by this member's state. Errors: unauthenticated.
  [[nodiscard]] Result<Identity> verify(ByteView text) const;
  /// Whether the login is still valid. If it is, and came from a token, this counts as a use of the token.
  [[nodiscard]] bool use(Identity& client);
  /// Retries renewals that failed.
  void tick();

 private:
  using TokenId = std::pair<std::string, ClusterTime>;  // user and signed expiry
  struct Renewal {
    std::optional<Instant> due{};  // nothing: it is on its way through the log
    bool refused = false;          // then it is forgotten when it is due, instead of being sent again
  };

  [[nodiscard]] std::string key_of(const mvcc::UserRow& user) const;
  void send_renewal(const TokenId& id);

  Context& context_;
  Proposals& proposals_;
  const LeaseKeeper& leases_;
  mvcc::UserRow configured_root_;
  std::map<TokenId, Renewal> renewals_;
  Instant next_retries_{};
};

}  // namespace conclave::engine
