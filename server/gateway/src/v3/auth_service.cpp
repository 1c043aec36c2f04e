#include <algorithm>

#include "conclave/gateway_core/kv_request.hpp"
#include "services.hpp"

/// Users, roles and logins. What is refused, and in which words, decides the state machine; here stands which call means what.
namespace conclave::gateway {
namespace {

using engine::AccessRequest;
using mvcc::AccessVerb;

AccessRequest rule_change(AccessVerb verb, const std::string& user = {}, const std::string& role = {}) {
  AccessRequest wanted;
  wanted.verb = verb;
  wanted.user = user;
  wanted.role = role;
  return wanted;
}

/// Changes the rules, and answers with no more than a header.
template <class Answer>
void change_rules(const CallContext& context, const AccessRequest& wanted, const CallerPtr& caller) {
  context.link.ask_patiently(
      caller->identity(), [wanted] { return engine::ClientBody(wanted); },
      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        caller->answer(answer_of<Answer>(context.head(header)));
      });
}

bool has_root(const mvcc::AccessList::User& user) { return std::ranges::binary_search(user.row.roles, mvcc::root_name); }

/// Others than root are told of themselves and their roles alone, and none of them is root.
bool is_whole(const mvcc::AccessList& list) { return !list.settings.enabled || std::ranges::any_of(list.users, has_root); }

/// Reads the rules as the caller may see them; `then(answer, list)` completes an answer that has its header, or gives an error.
template <class Answer, class Then>
void answer_rules(const CallContext& context, const CallerPtr& caller, Then then) {
  context.link.ask_patiently(
      caller->identity(), [] { return read_of(nullptr, engine::AccessListAsk{}); },
      [&context, caller, then](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const auto* list = std::get_if<mvcc::AccessList>(&body);
        if (list == nullptr) return caller->refuse({Code::internal, "conclave: an answer of another kind"});
        auto answer = answer_of<Answer>(context.head(header));
        const Problem problem = then(answer, *list);
        problem ? caller->refuse(*problem) : caller->answer(answer);
      });
}

/// What is for root's eyes.
Problem unless_whole(const mvcc::AccessList& list) { return is_whole(list) ? Problem() : api_error(Errc::permission_denied, {}); }

/// To root a thing that is not in the list does not exist; others learn nothing of it.
ApiError not_listed(const mvcc::AccessList& list, std::string_view text) {
  return api_error(is_whole(list) ? Errc::key_not_found : Errc::permission_denied, text);
}

/// Hashes are made by the members, each its own kind.
bool refuse_hash(const std::string& hashed, const CallerPtr& caller) {
  if (hashed.empty()) return false;
  caller->refuse(
      {Code::invalid_argument, "conclave: hashedPassword is not taken: send the password, and the member keeps a hash of it"});
  return true;
}

void show_grant(const mvcc::Grant& grant, authpb::Permission& out) {
  out.set_permtype(static_cast<authpb::Permission::Type>(grant.permission));
  out.set_key(grant.begin);
  out.set_range_end(grant.end);
}

void name_keys(AccessRequest& wanted, const std::string& key, const std::string& range_end) {
  const mvcc::KeySelector keys = selector(key, range_end);
  wanted.kind = keys.kind;
  wanted.begin = std::string(keys.begin);
  wanted.end = std::string(keys.end);
}

}  // namespace

// --- On and off, and logins

void auth_enable(const CallContext& context, const Ask<etcdserverpb::AuthEnableRequest>&, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthEnableResponse>(context, rule_change(AccessVerb::enable), caller);
}

void auth_disable(const CallContext& context, const Ask<etcdserverpb::AuthDisableRequest>&, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthDisableResponse>(context, rule_change(AccessVerb::disable), caller);
}

void auth_status(const CallContext& context, const Ask<etcdserverpb::AuthStatusRequest>&, const CallerPtr& caller) {
  answer_rules<etcdserverpb::AuthStatusResponse>(context, caller, [](auto& answer, const mvcc::AccessList& list) {
    answer.set_enabled(list.settings.enabled);
    answer.set_authrevision(list.settings.revision + 1);  // clients take zero for none
    return unless_whole(list);
  });
}

void authenticate(const CallContext& context, const Ask<etcdserverpb::AuthenticateRequest>& ask, const CallerPtr& caller) {
  if (ask->name().empty()) return caller->refuse(api_error(Errc::unauthenticated, mvcc::access_text::login_failed));
  context.link.log_in(caller->identity().address, {ask->name(), ask->password(), {}},
                      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                        const auto* in = std::get_if<engine::LoggedIn>(&body);
                        // While access control is off, who is right gets a token all the same, and goes on with it when it is on.
                        if (in == nullptr || in->token.empty())
                          return caller->refuse(api_error(Errc::invalid_argument, mvcc::access_text::not_enabled));
                        auto answer = answer_of<etcdserverpb::AuthenticateResponse>(context.head(header));
                        answer.set_token(in->token);
                        caller->answer(answer);
                      });
}

// --- Users

void user_add(const CallContext& context, const Ask<etcdserverpb::AuthUserAddRequest>& ask, const CallerPtr& caller) {
  if (refuse_hash(ask->hashedpassword(), caller)) return;
  AccessRequest wanted = rule_change(AccessVerb::user_add, ask->name());
  wanted.password = ask->password();
  wanted.no_password = ask->options().no_password();
  change_rules<etcdserverpb::AuthUserAddResponse>(context, wanted, caller);
}

void user_get(const CallContext& context, const Ask<etcdserverpb::AuthUserGetRequest>& ask, const CallerPtr& caller) {
  answer_rules<etcdserverpb::AuthUserGetResponse>(context, caller, [ask](auto& answer, const mvcc::AccessList& list) -> Problem {
    const auto user =
        std::ranges::find(list.users, ask->name(), [](const auto& each) -> const std::string& { return each.row.name; });
    if (user == list.users.end()) return not_listed(list, mvcc::access_text::user_missing);
    for (const std::string& role : user->row.roles) answer.add_roles(role);
    return {};
  });
}

void user_list(const CallContext& context, const Ask<etcdserverpb::AuthUserListRequest>&, const CallerPtr& caller) {
  answer_rules<etcdserverpb::AuthUserListResponse>(context, caller, [](auto& answer, const mvcc::AccessList& list) {
    for (const auto& user : list.users) answer.add_users(user.row.name);
    return unless_whole(list);
  });
}

void user_delete(const CallContext& context, const Ask<etcdserverpb::AuthUserDeleteRequest>& ask, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserDeleteResponse>(context, rule_change(AccessVerb::user_remove, ask->name()), caller);
}

void user_change_password(const CallContext& context, const Ask<etcdserverpb::AuthUserChangePasswordRequest>& ask,
                          const CallerPtr& caller) {
  if (refuse_hash(ask->hashedpassword(), caller)) return;
  AccessRequest wanted = rule_change(AccessVerb::user_password, ask->name());
  wanted.password = ask->password();
  change_rules<etcdserverpb::AuthUserChangePasswordResponse>(context, wanted, caller);
}

void user_grant_role(const CallContext& context, const Ask<etcdserverpb::AuthUserGrantRoleRequest>& ask, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserGrantRoleResponse>(context, rule_change(AccessVerb::user_grant, ask->user(), ask->role()),
                                                        caller);
}

void user_revoke_role(const CallContext& context, const Ask<etcdserverpb::AuthUserRevokeRoleRequest>& ask,
                      const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthUserRevokeRoleResponse>(context, rule_change(AccessVerb::user_revoke, ask->name(), ask->role()),
                                                         caller);
}

// --- Roles

void role_add(const CallContext& context, const Ask<etcdserverpb::AuthRoleAddRequest>& ask, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthRoleAddResponse>(context, rule_change(AccessVerb::role_add, {}, ask->name()), caller);
}

void role_get(const CallContext& context, const Ask<etcdserverpb::AuthRoleGetRequest>& ask, const CallerPtr& caller) {
  answer_rules<etcdserverpb::AuthRoleGetResponse>(context, caller, [ask](auto& answer, const mvcc::AccessList& list) -> Problem {
    const auto role = std::ranges::find(list.roles, ask->role(), &mvcc::RoleRow::name);
    if (role == list.roles.end()) return not_listed(list, mvcc::access_text::role_missing);
    for (const mvcc::Grant& grant : role->grants) show_grant(grant, *answer.add_perm());
    return {};
  });
}

void role_list(const CallContext& context, const Ask<etcdserverpb::AuthRoleListRequest>&, const CallerPtr& caller) {
  answer_rules<etcdserverpb::AuthRoleListResponse>(context, caller, [](auto& answer, const mvcc::AccessList& list) {
    for (const mvcc::RoleRow& role : list.roles) answer.add_roles(role.name);
    return unless_whole(list);
  });
}

void role_delete(const CallContext& context, const Ask<etcdserverpb::AuthRoleDeleteRequest>& ask, const CallerPtr& caller) {
  change_rules<etcdserverpb::AuthRoleDeleteResponse>(context, rule_change(AccessVerb::role_remove, {}, ask->role()), caller);
}

void role_grant_permission(const CallContext& context, const Ask<etcdserverpb::AuthRoleGrantPermissionRequest>& ask,
                           const CallerPtr& caller) {
  if (!ask->has_perm() || !authpb::Permission::Type_IsValid(ask->perm().permtype()))
    return caller->refuse({Code::invalid_argument, "etcdserver: permission not given"});
  AccessRequest wanted = rule_change(AccessVerb::role_grant, {}, ask->name());
  name_keys(wanted, ask->perm().key(), ask->perm().range_end());
  wanted.permission = static_cast<mvcc::Permission>(ask->perm().permtype());
  change_rules<etcdserverpb::AuthRoleGrantPermissionResponse>(context, wanted, caller);
}

void role_revoke_permission(const CallContext& context, const Ask<etcdserverpb::AuthRoleRevokePermissionRequest>& ask,
                            const CallerPtr& caller) {
  AccessRequest wanted = rule_change(AccessVerb::role_revoke, {}, ask->role());
  name_keys(wanted, ask->key(), ask->range_end());
  change_rules<etcdserverpb::AuthRoleRevokePermissionResponse>(context, wanted, caller);
}

}  // namespace conclave::gateway
