#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "conclave/base/result.hpp"
#include "conclave/mvcc/limits.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "rights.hpp"

namespace conclave::mvcc {

/// The rules of access control but for what quotas count.
class AccessTable {
 public:
  /// False if there is a row of that name.
  [[nodiscard]] bool load(AccessRow row);
  /// Carries out a change that the caller may make. What it touched is in `changes` then; refused, nothing is. Errors have the
  /// texts of access_text.
  [[nodiscard]] Result<void> change(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);
  /// Extends a token to token_lifetime after `now`, and removes some rows of expired tokens. The revision of the rules stays.
  /// Errors: key_not_found for an unknown user, too_large if the user or the cluster has too many renewed tokens.
  [[nodiscard]] Result<void> renew_token(ByteView name, ClusterTime signed_until, ClusterTime now, const Limits& limits,
                                         std::vector<Change>& changes);

  [[nodiscard]] const TokenRow* token(ByteView name, ClusterTime signed_until) const;
  [[nodiscard]] const AccessSettings& settings() const { return settings_; }
  [[nodiscard]] const UserRow* user(ByteView name) const;
  [[nodiscard]] const RoleRow* role(ByteView name) const;
  /// What the caller may do, until the next change. Errc::unauthenticated: nobody knows who that is. Only while it is enabled.
  [[nodiscard]] Result<const Rights*> rights_of(const Caller& caller) const;

  void each(const std::function<void(const AccessRow&)>& visit) const;
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  /// O(n). Aborts where the digest differs from a recount.
  void check_invariants() const;

 private:
  template <class Item>
  [[nodiscard]] const Item* find(char kind, ByteView name) const;
  [[nodiscard]] std::size_t count(char kind) const;
  void put(AccessRow row, std::vector<Change>& changes);
  void erase(const std::string& name, std::vector<Change>& changes);
  void index_token(const TokenRow& token);
  void unindex_token(const TokenRow& token);
  void remove_expired_tokens(ClusterTime now, std::vector<Change>& changes);

  [[nodiscard]] Result<void> enable();
  [[nodiscard]] Result<void> change_user(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);
  [[nodiscard]] Result<void> add_user(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);
  [[nodiscard]] Result<void> remove_user(const AccessChange& change, std::vector<Change>& changes);
  [[nodiscard]] Result<void> change_role(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);
  [[nodiscard]] Result<void> add_role(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);
  [[nodiscard]] Result<void> remove_role(const AccessChange& change, std::vector<Change>& changes);
  [[nodiscard]] Result<void> change_quota(const AccessChange& change, const Limits& limits, std::vector<Change>& changes);

  struct NameHash {
    using is_transparent = void;
    std::size_t operator()(ByteView name) const { return std::hash<ByteView>{}(name); }
  };

  AccessSettings settings_;
  absl::btree_map<std::string, AccessRow> rows_;                    // by name_of(); the settings too, once they were changed
  std::uint64_t digest_ = 0;                                        // sum over the rows
  std::set<std::pair<ClusterTime, std::string>> tokens_by_expiry_;  // with the name of the row
  std::map<std::string, std::size_t, std::less<>> tokens_per_user_;
  /// Of those who asked since the last change.
  mutable std::unordered_map<std::string, std::unique_ptr<const Rights>, NameHash, std::equal_to<>> rights_;
};

}  // namespace conclave::mvcc
