#include "access_views.hpp"
#include "client.hpp"
#include "reply.hpp"

namespace conclave::c {
namespace {

conclave_keys keys_view(const Keys& keys) {
  return {static_cast<conclave_keys_kind>(keys.kind), bytes_of(keys.begin), bytes_of(keys.end)};
}

/// A text that a change needs.
std::string needed(Arguments& in, const char* text, const char* otherwise) {
  in.require(text != nullptr && *text != '\0', otherwise);
  return Arguments::text(text);
}

decltype(AccessChange::body) change_of(Arguments& in, const conclave_access& from) {
  const auto user = [&] { return needed(in, from.user, "the access change needs a user name"); };
  const auto role = [&] { return needed(in, from.role, "the access change needs a role name"); };
  const auto prefix = [&] { return in.bytes(from.prefix, "the prefix"); };
  switch (from.verb) {
    case CONCLAVE_ACCESS_ENABLE: return AccessChange::Enable{};
    case CONCLAVE_ACCESS_DISABLE: return AccessChange::Disable{};
    case CONCLAVE_ACCESS_USER_ADD:
      return AccessChange::UserAdd{user(), from.password == nullptr ? std::nullopt : std::optional<std::string>(from.password)};
    case CONCLAVE_ACCESS_USER_REMOVE: return AccessChange::UserRemove{user()};
    case CONCLAVE_ACCESS_USER_PASSWORD:
      return AccessChange::UserPassword{user(), needed(in, from.password, "the access change needs a password")};
    case CONCLAVE_ACCESS_USER_GRANT: return AccessChange::UserGrant{user(), role()};
    case CONCLAVE_ACCESS_USER_REVOKE: return AccessChange::UserRevoke{user(), role()};
    case CONCLAVE_ACCESS_USER_HOME: return AccessChange::UserHome{user(), prefix()};
    case CONCLAVE_ACCESS_USER_RATE: return AccessChange::UserRate{user(), from.rate};
    case CONCLAVE_ACCESS_ROLE_ADD: return AccessChange::RoleAdd{role()};
    case CONCLAVE_ACCESS_ROLE_REMOVE: return AccessChange::RoleRemove{role()};
    case CONCLAVE_ACCESS_ROLE_GRANT: {
      const auto permission = in.choice<Permission>(from.permission, CONCLAVE_PERMISSION_READ_WRITE,
                                                    "permission is not a valid CONCLAVE_PERMISSION_* value");
      return AccessChange::RoleGrant{role(), {in.keys(from.keys), permission}};
    }
    case CONCLAVE_ACCESS_ROLE_REVOKE: return AccessChange::RoleRevoke{role(), in.keys(from.keys)};
    case CONCLAVE_ACCESS_QUOTA_SET:
      return AccessChange::QuotaSet{{prefix(), from.bytes_max, from.keys_max, from.leases_max, from.watches_max}};
    case CONCLAVE_ACCESS_QUOTA_REMOVE: return AccessChange::QuotaRemove{prefix()};
  }
  in.require(false, "the kind of access change is not valid");
  return {};
}

auto access_change(const conclave_access* change) {
  return [change](Arguments& in) -> Request {
    in.require(change != nullptr, "the change is NULL");
    const conclave_access from = in.options(change);
    return Ask{AccessChange{change_of(in, from)}};
  };
}

Request access_list(Arguments&) { return Read{Read::AccessRules{}}; }

const AccessViews* views_of(const conclave_reply* reply) { return reply == nullptr ? nullptr : reply->access.get(); }

template <class T>
const T* row_at(const conclave_reply* reply, std::vector<T> AccessViews::* rows, std::size_t position) {
  const AccessViews* const views = views_of(reply);
  return views != nullptr && position < (views->*rows).size() ? &(views->*rows)[position] : nullptr;
}

}  // namespace

AccessViews::AccessViews(const AccessList& from) : enabled(from.enabled) {
  roles_of_users.reserve(from.users.size());
  for (const AccessUser& user : from.users) {
    auto& names = roles_of_users.emplace_back();
    for (const std::string& role : user.roles) names.push_back(role.c_str());
    users.push_back({user.name.c_str(), names.data(), names.size(), bytes_of(user.home), user.rate, user.has_password});
  }
  for (const AccessRole& role : from.roles) {
    roles.push_back(role.name.c_str());
    for (const Grant& grant : role.grants)
      grants.push_back({role.name.c_str(), keys_view(grant.keys), static_cast<conclave_permission>(grant.permission)});
  }
  for (const auto& [limit, used] : from.quotas)
    quotas.push_back({bytes_of(limit.prefix), limit.bytes, limit.keys, limit.leases, limit.watches, used.bytes, used.keys,
                      used.leases, used.watches});
}

}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_access_change(conclave_client* client, const conclave_access* change, int64_t timeout_ms,
                                     conclave_reply** reply, conclave_error* error) {
  return blocking(client, timeout_ms, reply, error, access_change(change));
}
conclave_code conclave_access_change_async(conclave_client* client, const conclave_access* change, int64_t timeout_ms,
                                           conclave_reply_callback done, void* user) {
  return starting(client, timeout_ms, done, user, access_change(change));
}
conclave_code conclave_access_list(conclave_client* client, int64_t timeout_ms, conclave_reply** reply, conclave_error* error) {
  return blocking(client, timeout_ms, reply, error, access_list);
}
conclave_code conclave_access_list_async(conclave_client* client, int64_t timeout_ms, conclave_reply_callback done, void* user) {
  return starting(client, timeout_ms, done, user, access_list);
}

bool conclave_reply_access_enabled(const conclave_reply* reply) { return views_of(reply) != nullptr && views_of(reply)->enabled; }
const conclave_access_user* conclave_reply_access_user(const conclave_reply* reply, size_t position) {
  return row_at(reply, &AccessViews::users, position);
}
const char* conclave_reply_access_role(const conclave_reply* reply, size_t position) {
  const char* const* name = row_at(reply, &AccessViews::roles, position);
  return name == nullptr ? nullptr : *name;
}
const conclave_access_grant* conclave_reply_access_grant(const conclave_reply* reply, size_t position) {
  return row_at(reply, &AccessViews::grants, position);
}
const conclave_access_quota* conclave_reply_access_quota(const conclave_reply* reply, size_t position) {
  return row_at(reply, &AccessViews::quotas, position);
}

}  // extern "C"
