#include "access_table.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "conclave/base/assert.hpp"
#include "state_hash.hpp"
#include "text.hpp"

namespace conclave::mvcc {
namespace {

constexpr char settings_kind = 'a';
constexpr char quota_kind = 'q';
constexpr char role_kind = 'r';
constexpr char token_kind = 't';
constexpr char user_kind = 'u';

/// Each renewal adds at most one row, so removing more than one keeps the table near the number of tokens in use.
constexpr int expired_tokens_per_renewal = 16;

std::string row_name(char kind, ByteView name) { return kind + std::string(name); }

std::string token_name(ByteView user, ClusterTime signed_until) {
  return std::to_string(to_millis(signed_until)) + ':' + std::string(user);
}

Unexpected refuse(Errc code, std::string_view text) { return fail(code, std::string(text)); }

bool insert_sorted(std::vector<std::string>& names, ByteView name) {
  const auto place = std::lower_bound(names.begin(), names.end(), name);
  if (place != names.end() && *place == name) return false;
  names.emplace(place, name);
  return true;
}

bool erase_sorted(std::vector<std::string>& names, ByteView name) {
  const auto place = std::lower_bound(names.begin(), names.end(), name);
  if (place == names.end() || *place != name) return false;
  names.erase(place);
  return true;
}

bool comes_before(const Grant& a, const Grant& b) { return std::tie(a.begin, a.end) < std::tie(b.begin, b.end); }

/// Where the grant of the same keys is, or would be.
std::vector<Grant>::iterator place_of(std::vector<Grant>& grants, const Grant& grant) {
  return std::lower_bound(grants.begin(), grants.end(), grant, comes_before);
}

bool same_keys(const Grant& a, const Grant& b) { return a.begin == b.begin && a.end == b.end; }

const Rights& rights_of_member() {
  static const Rights all{{}, credential_of_member, true, {}, {}};
  return all;
}

}  // namespace

std::string name_of(const AccessRow& row) {
  if (const auto* user = std::get_if<UserRow>(&row.item)) return row_name(user_kind, user->name);
  if (const auto* role = std::get_if<RoleRow>(&row.item)) return row_name(role_kind, role->name);
  if (const auto* quota = std::get_if<QuotaRow>(&row.item)) return row_name(quota_kind, quota->prefix);
  if (const auto* token = std::get_if<TokenRow>(&row.item))
    return row_name(token_kind, token_name(token->user, token->signed_until));
  return row_name(settings_kind, {});
}

template <class Item>
const Item* AccessTable::find(char kind, ByteView name) const {
  const auto row = rows_.find(row_name(kind, name));
  return row == rows_.end() ? nullptr : &std::get<Item>(row->second.item);
}

const UserRow* AccessTable::user(ByteView name) const { return find<UserRow>(user_kind, name); }
const RoleRow* AccessTable::role(ByteView name) const { return find<RoleRow>(role_kind, name); }
const TokenRow* AccessTable::token(ByteView name, ClusterTime signed_until) const {
  return find<TokenRow>(token_kind, token_name(name, signed_until));
}

std::size_t AccessTable::count(char kind) const {
  const auto first = rows_.lower_bound(std::string(1, kind));
  const auto last = rows_.lower_bound(std::string(1, static_cast<char>(kind + 1)));
  return static_cast<std::size_t>(std::distance(first, last));
}

bool AccessTable::load(AccessRow row) {
  if (const auto* settings = std::get_if<AccessSettings>(&row.item)) settings_ = *settings;
  if (const auto* renewed = std::get_if<TokenRow>(&row.item)) index_token(*renewed);
  digest_ += digest_of(row);
  std::string name = name_of(row);
  return rows_.emplace(std::move(name), std::move(row)).second;
}

void AccessTable::put(AccessRow row, std::vector<Change>& changes) {
  std::string name = name_of(row);
  const auto [place, added] = rows_.try_emplace(std::move(name));
  if (!added) digest_ -= digest_of(place->second);
  digest_ += digest_of(row);
  place->second = row;
  changes.emplace_back(std::move(row));
}

void AccessTable::erase(const std::string& name, std::vector<Change>& changes) {
  const auto row = rows_.find(name);
  CONCLAVE_ASSERT(row != rows_.end());
  digest_ -= digest_of(row->second);
  rows_.erase(row);
  changes.emplace_back(AccessErase{name});
}

Result<void> AccessTable::change(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  const auto carry_out = [&]() -> Result<void> {
    switch (change.verb) {
      case AccessVerb::enable: return enable();
      case AccessVerb::disable: settings_.enabled = false; return {};
      case AccessVerb::user_add: return add_user(change, limits, changes);
      case AccessVerb::user_remove: return remove_user(change, changes);
      case AccessVerb::user_password:
      case AccessVerb::user_grant:
      case AccessVerb::user_revoke:
      case AccessVerb::user_home:
      case AccessVerb::user_rate: return change_user(change, limits, changes);
      case AccessVerb::role_add: return add_role(change, limits, changes);
      case AccessVerb::role_remove: return remove_role(change, changes);
      case AccessVerb::role_grant:
      case AccessVerb::role_revoke: return change_role(change, limits, changes);
      case AccessVerb::quota_set:
      case AccessVerb::quota_remove: return change_quota(change, limits, changes);
      case AccessVerb::create_root:
      case AccessVerb::token_renew: break;  // see ApplyRun::body()
    }
    return fail(Errc::unsupported, "a change of access control of an unknown kind");
  };
  if (auto done = carry_out(); !done.has_value()) return done;
  ++settings_.revision;
  put({settings_}, changes);
  rights_.clear();
  return {};
}

Result<void> AccessTable::enable() {
  const UserRow* root = user(root_name);
  if (root == nullptr) return refuse(Errc::invalid_argument, access_text::root_user_missing);
  if (!std::binary_search(root->roles.begin(), root->roles.end(), root_name)) {
    return refuse(Errc::invalid_argument, access_text::root_role_missing);
  }
  settings_.enabled = true;
  return {};
}

Result<void> AccessTable::add_user(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  if (change.user.empty()) return refuse(Errc::invalid_argument, access_text::user_empty);
  if (change.user.size() > limits.owner_bytes_max)
    return too_large("the name of a user", change.user.size(), "bytes", limits.owner_bytes_max);
  if (user(change.user) != nullptr) return refuse(Errc::already_exists, access_text::user_exists);
  if (count(user_kind) >= limits.users_max) return too_large("another user beside", count(user_kind), "users", limits.users_max);
  UserRow row;
  row.name = change.user;
  row.verifier = change.verifier;
  row.credential = settings_.revision + 1;
  put({std::move(row)}, changes);
  return {};
}

Result<void> AccessTable::remove_user(const AccessChange& change, std::vector<Change>& changes) {
  if (settings_.enabled && change.user == root_name) return refuse(Errc::invalid_argument, access_text::root_is_needed);
  if (user(change.user) == nullptr) return refuse(Errc::key_not_found, access_text::user_missing);
  erase(row_name(user_kind, change.user), changes);
  return {};
}

Result<void> AccessTable::change_user(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  const UserRow* before = user(change.user);
  if (before == nullptr) return refuse(Errc::key_not_found, access_text::user_missing);
  UserRow row = *before;
  switch (change.verb) {
    case AccessVerb::user_password:
      row.verifier = change.verifier;
      row.credential = settings_.revision + 1;
      break;
    case AccessVerb::user_grant:
      if (change.role != root_name && role(change.role) == nullptr) return refuse(Errc::key_not_found, access_text::role_missing);
      (void)insert_sorted(row.roles, change.role);
      break;
    case AccessVerb::user_revoke:
      if (settings_.enabled && change.user == root_name && change.role == root_name)
        return refuse(Errc::invalid_argument, access_text::root_is_needed);
      if (!erase_sorted(row.roles, change.role)) return refuse(Errc::key_not_found, access_text::role_not_granted);
      break;
    case AccessVerb::user_home:
      if (change.keys.begin.size() > limits.key_bytes_max / 2)
        return too_large("a home", change.keys.begin.size(), "bytes", limits.key_bytes_max / 2);
      row.home = change.keys.begin;
      break;
    default: row.rate = change.rate; break;
  }
  put({std::move(row)}, changes);
  return {};
}

Result<void> AccessTable::add_role(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  if (change.role.empty()) return refuse(Errc::invalid_argument, access_text::role_empty);
  if (change.role.size() > limits.owner_bytes_max)
    return too_large("the name of a role", change.role.size(), "bytes", limits.owner_bytes_max);
  if (role(change.role) != nullptr) return refuse(Errc::already_exists, access_text::role_exists);
  if (count(role_kind) >= limits.roles_max) return too_large("another role beside", count(role_kind), "roles", limits.roles_max);
  put({RoleRow{std::string(change.role), {}}}, changes);
  return {};
}

Result<void> AccessTable::remove_role(const AccessChange& change, std::vector<Change>& changes) {
  if (settings_.enabled && change.role == root_name) return refuse(Errc::invalid_argument, access_text::root_is_needed);
  if (role(change.role) == nullptr) return refuse(Errc::key_not_found, access_text::role_missing);
  erase(row_name(role_kind, change.role), changes);
  std::vector<UserRow> had_it;
  for (auto row = rows_.lower_bound(std::string(1, user_kind)); row != rows_.end(); ++row) {
    UserRow user = std::get<UserRow>(row->second.item);
    if (erase_sorted(user.roles, change.role)) had_it.push_back(std::move(user));
  }
  for (UserRow& user : had_it) put({std::move(user)}, changes);
  return {};
}

Result<void> AccessTable::change_role(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  const RoleRow* before = role(change.role);
  if (before == nullptr) return refuse(Errc::key_not_found, access_text::role_missing);
  RoleRow row = *before;
  Grant grant = grant_of(change.keys, change.permission);
  const auto place = place_of(row.grants, grant);
  const bool there = place != row.grants.end() && same_keys(*place, grant);
  if (change.verb == AccessVerb::role_revoke) {
    if (!there) return refuse(Errc::key_not_found, access_text::permission_not_granted);
    row.grants.erase(place);
  } else if (there) {
    place->permission = change.permission;
  } else {
    if (row.grants.size() >= limits.grants_max)
      return too_large("another grant beside", row.grants.size(), "grants of the role", limits.grants_max);
    row.grants.insert(place, std::move(grant));
  }
  put({std::move(row)}, changes);
  return {};
}

Result<void> AccessTable::change_quota(const AccessChange& change, const Limits& limits, std::vector<Change>& changes) {
  const bool there = find<QuotaRow>(quota_kind, change.keys.begin) != nullptr;
  if (change.verb == AccessVerb::quota_remove) {
    if (!there) return fail(Errc::key_not_found, "no quota of the prefix " + in_quotes(change.keys.begin));
    erase(row_name(quota_kind, change.keys.begin), changes);
    return {};
  }
  if (!there && count(quota_kind) >= limits.quotas_max)
    return too_large("another quota beside", count(quota_kind), "quotas", limits.quotas_max);
  put({QuotaRow{std::string(change.keys.begin), change.bytes, change.keys_max, change.leases, change.watches}}, changes);
  return {};
}

Result<void> AccessTable::renew_token(ByteView name, ClusterTime signed_until, ClusterTime now, const Limits& limits,
                                      std::vector<Change>& changes) {
  if (user(name) == nullptr) return refuse(Errc::key_not_found, access_text::user_missing);
  remove_expired_tokens(now, changes);
  if (const TokenRow* before = token(name, signed_until)) {
    unindex_token(*before);
  } else {
    const auto own = tokens_per_user_.find(name);
    if (own != tokens_per_user_.end() && own->second >= limits.renewed_tokens_per_user_max)
      return too_large("another token beside", own->second, "renewed tokens of the user", limits.renewed_tokens_per_user_max);
    if (tokens_by_expiry_.size() >= limits.renewed_tokens_max)
      return too_large("another token beside", tokens_by_expiry_.size(), "renewed tokens", limits.renewed_tokens_max);
  }
  TokenRow row{std::string(name), signed_until, now + token_lifetime};
  index_token(row);
  put({std::move(row)}, changes);
  return {};
}

void AccessTable::remove_expired_tokens(ClusterTime now, std::vector<Change>& changes) {
  for (int removed = 0; removed < expired_tokens_per_renewal; ++removed) {
    if (tokens_by_expiry_.empty() || tokens_by_expiry_.begin()->first > now) return;
    const std::string name = tokens_by_expiry_.begin()->second;
    unindex_token(std::get<TokenRow>(rows_.find(name)->second.item));
    erase(name, changes);
  }
}

void AccessTable::index_token(const TokenRow& token) {
  tokens_by_expiry_.emplace(token.until, name_of(AccessRow{token}));
  ++tokens_per_user_[token.user];
}

void AccessTable::unindex_token(const TokenRow& token) {
  tokens_by_expiry_.erase({token.until, name_of(AccessRow{token})});
  const auto own = tokens_per_user_.find(token.user);
  if (--own->second == 0) tokens_per_user_.erase(own);
}

Result<const Rights*> AccessTable::rights_of(const Caller& caller) const {
  if (caller.credential == credential_of_member) return &rights_of_member();
  if (caller.user.empty()) return refuse(Errc::unauthenticated, access_text::user_empty);
  auto known = rights_.find(caller.user);
  if (known == rights_.end()) {
    const UserRow* row = user(caller.user);
    if (row == nullptr) return refuse(Errc::unauthenticated, access_text::user_missing);
    auto rights = std::make_unique<Rights>();
    rights->user = row->name;
    rights->credential = row->credential;
    rights->root = std::binary_search(row->roles.begin(), row->roles.end(), root_name);
    std::vector<KeySpan> read;
    std::vector<KeySpan> write;
    for (const std::string& name : row->roles) {
      const RoleRow* role_row = role(name);
      if (role_row == nullptr) continue;  // root needs none
      for (const Grant& grant : role_row->grants) {
        if (grant.permission != Permission::write) read.push_back(span_of(grant));
        if (grant.permission != Permission::read) write.push_back(span_of(grant));
      }
    }
    rights->read = KeySpans(std::move(read));
    rights->write = KeySpans(std::move(write));
    known = rights_.emplace(row->name, std::move(rights)).first;
  }
  const Rights& rights = *known->second;
  if (caller.credential != credential_of_certificate && caller.credential != rights.credential)
    return refuse(Errc::unauthenticated, access_text::invalid_token);
  return &rights;
}

void AccessTable::each(const std::function<void(const AccessRow&)>& visit) const {
  for (const auto& [name, row] : rows_) visit(row);
}

void AccessTable::check_invariants() const {
  std::uint64_t digest = 0;
  for (const auto& [name, row] : rows_) {
    CONCLAVE_ASSERT(name == name_of(row));
    digest += digest_of(row);
  }
  CONCLAVE_ASSERT(digest == digest_);
  CONCLAVE_ASSERT(tokens_by_expiry_.size() == count(token_kind));
}

}  // namespace conclave::mvcc
