#include <algorithm>

#include "conclave/gateway_core/kv_request.hpp"
#include "services.hpp"

/// etcd's Auth service. This file maps calls to engine requests; the state machine decides what is rejected, and with which text.
namespace conclave::gateway {
namespace {

using engine::AccessRequest;
using mvcc::AccessVerb;

AccessRequest rule_change(AccessVerb verb, const std::string& user = {}, const std::string& role = {}) {
  AccessRequest rule;
  rule.verb = verb;
  rule.user = user;
  rule.role = role;
  return rule;
}

bool has_root(const mvcc::AccessList::User& user) { return std::ranges::binary_search(user.row.roles, mvcc::root_name); }

/// A user without the root role sees only their own account and roles, so a list that contains a root user is complete.
bool shows_all(const mvcc::AccessList& list) { return !list.settings.enabled || std::ranges::any_of(list.users, has_root); }

/// Reads the rules that the caller may see. `then(response, list)` fills in the response or returns an error.
template <class Response, class Then>
void read_rules(const CallContext& context, const CallerPtr& caller, Then then) {
  context.link.ask_patiently(
      caller->identity(), [] { return read_of(nullptr, engine::AccessListAsk{}); },
      [&context, caller, then](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const auto* list = std::get_if<mvcc::AccessList>(&body);
        if (list == nullptr) return caller->refuse(unexpected_reply());
        auto response = answer_of<Response>(context.head(header));
        const Problem problem = then(response, *list);
        problem ? caller->refuse(*problem) : caller->respond(response);
      });
}

/// Fails unless the caller may see all rules.
Problem require_root(const mvcc::AccessList& list) { return shows_all(list) ? Problem() : api_error(Errc::permission_denied, {}); }

/// Root is told that the user or role does not exist. Others get "permission denied", so that they learn nothing.
ApiError not_listed(const mvcc::AccessList& list, std::string_view text) {
  return api_error(shows_all(list) ? Errc::key_not_found : Errc::permission_denied, text);
}

/// Rejects an invalid change of the rules. As in etcd, a caller who may not change them is told that instead.
void reject_change(const CallContext& context, const CallerPtr& caller, const ApiError& why) {
  read_rules<etcdserverpb::AuthStatusResponse>(
      context, caller, [why](auto&, const mvcc::AccessList& list) -> Problem { return require_root(list).value_or(why); });
}

/// The state machine would only say that it cannot decode such a change.
Problem check_rule_sizes(const AccessRequest& rule, const mvcc::Limits& limits) {
  if (std::max(rule.user.size(), rule.role.size()) > limits.owner_bytes_max)
    return api_error(Errc::too_large,
                     "the name of a user or role has at most " + std::to_string(limits.owner_bytes_max) + " bytes");
  if (std::max(rule.begin.size(), rule.end.size()) > limits.key_bytes_max)
    return api_error(Errc::too_large, "the key of a grant has at most " + std::to_string(limits.key_bytes_max) + " bytes");
  return {};
}

/// Changes the access rules. The response has only a header.
template <class Response>
void change_rules(const CallContext& context, const AccessRequest& rule, const CallerPtr& caller) {
  if (const Problem problem = check_rule_sizes(rule, context.settings.limits)) return reject_change(context, caller, *problem);
  context.link.ask_patiently(
      caller->identity(), [rule] { return engine::ClientBody(rule); },
      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        caller->respond(answer_of<Response>(context.head(header)));
      });
}

/// Members hash passwords in their own format, so they cannot use a client's hash. etcd ignores it if there is a password.
template <class Request>
bool has_only_hash(const Request& request) {
  return request.password().empty() && !request.hashedpassword().empty();
}

ApiError hash_not_supported() {
  return {Code::invalid_argument, "conclave: hashedPassword is not supported; send the password, and the member will hash it"};
}

/// The state machine would take such a range for its first key.
bool selects_no_key(const std::string& key, const std::string& range_end) {
  const mvcc::KeySelector keys = selector(key, range_end);
  return keys.kind == mvcc::KeySelector::Kind::range && keys.end <= keys.begin;
}

void show_grant(const mvcc::Grant& grant, authpb::Permission& out) {
  out.set_permtype(static_cast<authpb::Permission::Type>(grant.permission));
  out.set_key(grant.begin);
  out.set_range_end(grant.end);
}

void name_keys(AccessRequest& rule, const std::string& key, const std::string& range_end) {
  const mvcc::KeySelector keys = selector(key, range_end);
  rule.kind = keys.kind;
  rule.begin = std::string(keys.begin);
  rule.end = std::string(keys.end);
}

}  // namespace

// --- Enabling authentication, and logins

void auth_enable(const CallContext& context, const RequestPtr<etcdserverpb::AuthEnableRequest>&, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthEnableResponse>(context, rule_change(AccessVerb::enable), caller);
}

void auth_disable(const CallContext& context, const RequestPtr<etcdserverpb::AuthDisableRequest>&, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthDisableResponse>(context, rule_change(AccessVerb::disable), caller);
}

void auth_status(const CallContext& context, const RequestPtr<etcdserverpb::AuthStatusRequest>&, const CallerPtr& caller) {
  read_rules<etcdserverpb::AuthStatusResponse>(context, caller, [](auto& response, const mvcc::AccessList& list) {
    response.set_enabled(list.settings.enabled);
    response.set_authrevision(list.settings.revision + 1);  // clients treat zero as unset
    return require_root(list);
  });
}

void authenticate(const CallContext& context, const RequestPtr<etcdserverpb::AuthenticateRequest>& request,
                  const CallerPtr& caller) {
  // The engine takes a login without a name for a question about the present user, so the rules decide which error is due.
  if (request->name().empty()) {
    return context.link.ask_patiently(
        Identity{{}, {}, caller->identity().address}, [] { return read_of(nullptr, engine::AccessListAsk{}); },
        [caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
          const auto* refused = refused_in(body);
          if (refused != nullptr && !is_about_access(refused->code)) return caller->refuse(api_error(*refused));
          caller->refuse(api_error(Errc::invalid_argument,
                                   refused == nullptr ? mvcc::access_text::not_enabled : mvcc::access_text::login_failed));
        });
  }
  context.link.log_in(caller->identity(), {request->name(), request->password(), {}},
                      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                        const auto* in = std::get_if<engine::LoggedIn>(&body);
                        // A correct password gets a token even while authentication is off; the token stays valid once it is on.
                        if (in == nullptr || in->token.empty())
                          return caller->refuse(api_error(Errc::invalid_argument, mvcc::access_text::not_enabled));
                        auto response = answer_of<etcdserverpb::AuthenticateResponse>(context.head(header));
                        response.set_token(in->token);
                        caller->respond(response);
                      });
}

// --- Users

void user_add(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserAddRequest>& request, const CallerPtr& caller) {
  if (has_only_hash(*request) && !request->options().no_password()) return reject_change(context, caller, hash_not_supported());
  AccessRequest rule = rule_change(AccessVerb::user_add, request->name());
  rule.password = request->password();
  rule.no_password = request->options().no_password() || rule.password.empty();  // a user for a certificate, to older tools
  change_rules<etcdserverpb::AuthUserAddResponse>(context, rule, caller);
}

void user_get(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserGetRequest>& request, const CallerPtr& caller) {
  read_rules<etcdserverpb::AuthUserGetResponse>(
      context, caller, [request](auto& response, const mvcc::AccessList& list) -> Problem {
        const auto user =
            std::ranges::find(list.users, request->name(), [](const auto& each) -> const std::string& { return each.row.name; });
        if (user == list.users.end()) return not_listed(list, mvcc::access_text::user_missing);
        for (const std::string& role : user->row.roles) response.add_roles(role);
        return {};
      });
}

void user_list(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserListRequest>&, const CallerPtr& caller) {
  read_rules<etcdserverpb::AuthUserListResponse>(context, caller, [](auto& response, const mvcc::AccessList& list) {
    for (const auto& user : list.users) response.add_users(user.row.name);
    return require_root(list);
  });
}

void user_delete(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserDeleteRequest>& request,
                 const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserDeleteResponse>(context, rule_change(AccessVerb::user_remove, request->name()), caller);
}

void user_change_password(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserChangePasswordRequest>& request,
                          const CallerPtr& caller) {
  if (has_only_hash(*request)) return reject_change(context, caller, hash_not_supported());
  AccessRequest rule = rule_change(AccessVerb::user_password, request->name());
  rule.password = request->password();
  change_rules<etcdserverpb::AuthUserChangePasswordResponse>(context, rule, caller);
}

void user_grant_role(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserGrantRoleRequest>& request,
                     const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserGrantRoleResponse>(
      context, rule_change(AccessVerb::user_grant, request->user(), request->role()), caller);
}

void user_revoke_role(const CallContext& context, const RequestPtr<etcdserverpb::AuthUserRevokeRoleRequest>& request,
                      const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserRevokeRoleResponse>(
      context, rule_change(AccessVerb::user_revoke, request->name(), request->role()), caller);
}

// --- Roles

void role_add(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleAddRequest>& request, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthRoleAddResponse>(context, rule_change(AccessVerb::role_add, {}, request->name()), caller);
}

void role_get(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleGetRequest>& request, const CallerPtr& caller) {
  read_rules<etcdserverpb::AuthRoleGetResponse>(
      context, caller, [request](auto& response, const mvcc::AccessList& list) -> Problem {
        const auto role = std::ranges::find(list.roles, request->role(), &mvcc::RoleRow::name);
        if (role == list.roles.end()) return not_listed(list, mvcc::access_text::role_missing);
        for (const mvcc::Grant& grant : role->grants) show_grant(grant, *response.add_perm());
        return {};
      });
}

void role_list(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleListRequest>&, const CallerPtr& caller) {
  read_rules<etcdserverpb::AuthRoleListResponse>(context, caller, [](auto& response, const mvcc::AccessList& list) {
    for (const mvcc::RoleRow& role : list.roles) response.add_roles(role.name);
    return require_root(list);
  });
}

void role_delete(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleDeleteRequest>& request,
                 const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthRoleDeleteResponse>(context, rule_change(AccessVerb::role_remove, {}, request->role()), caller);
}

void role_grant_permission(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleGrantPermissionRequest>& request,
                           const CallerPtr& caller) {
  if (!request->has_perm() || !authpb::Permission::Type_IsValid(request->perm().permtype()))
    return reject_change(context, caller, {Code::invalid_argument, "etcdserver: permission not given"});
  const authpb::Permission& grant = request->perm();
  if ((grant.key().empty() && grant.range_end().empty()) || selects_no_key(grant.key(), grant.range_end()))
    return reject_change(context, caller, {Code::invalid_argument, "etcdserver: invalid auth management"});
  AccessRequest rule = rule_change(AccessVerb::role_grant, {}, request->name());
  name_keys(rule, grant.key(), grant.range_end());
  rule.permission = static_cast<mvcc::Permission>(grant.permtype());
  change_rules<etcdserverpb::AuthRoleGrantPermissionResponse>(context, rule, caller);
}

void role_revoke_permission(const CallContext& context, const RequestPtr<etcdserverpb::AuthRoleRevokePermissionRequest>& request,
                            const CallerPtr& caller) {
  if (selects_no_key(request->key(), request->range_end())) {
    return read_rules<etcdserverpb::AuthRoleRevokePermissionResponse>(
        context, caller, [request](auto&, const mvcc::AccessList& list) -> Problem {
          const bool has_role = std::ranges::find(list.roles, request->role(), &mvcc::RoleRow::name) != list.roles.end();
          return not_listed(list, has_role ? mvcc::access_text::permission_not_granted : mvcc::access_text::role_missing);
        });
  }
  AccessRequest rule = rule_change(AccessVerb::role_revoke, {}, request->role());
  name_keys(rule, request->key(), request->range_end());
  change_rules<etcdserverpb::AuthRoleRevokePermissionResponse>(context, rule, caller);
}

}  // namespace conclave::gateway
