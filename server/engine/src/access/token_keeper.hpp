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
/// From machine version 5 on a token names the timeline and is signed with the timeline's secret and the user's verifier. Using it
/// extends it through the log, so that every member knows the new expiry. Before that version older members must be able to verify
/// it: a legacy token is signed with the verifier alone, which is in every backup, and lasts for an hour.
class TokenKeeper {
 public:
  TokenKeeper(Context& context, Proposals& proposals, const LeaseKeeper& leases)
      : context_(context), proposals_(proposals), leases_(leases) {}

  [[nodiscard]] bool issues_legacy() const { return context_.machine->meta().machine_version < mvcc::renewable_tokens_since; }
  /// Machine version 5 is in force and the timeline is not applied yet. No token can be issued or verified meanwhile.
  [[nodiscard]] bool awaits_timeline() const { return !issues_legacy() && context_.timeline.id.is_zero(); }
  /// This member's log has a timeline, so the cluster may refuse legacy tokens although the applied state accepts them.
  [[nodiscard]] bool legacy_may_be_over() const { return context_.core.membership().timeline != raft::Timeline{}; }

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
  std::map<TokenId, Renewal> renewals_;
  Instant next_retries_{};
};

}  // namespace conclave::engine
