#include <algorithm>
#include <map>

#include "rules.hpp"
#include "txn_input.hpp"

namespace conclave::ctl {
namespace {

struct RoleFlags {
  std::string role, key, range_end;
  Permission permission = Permission::read;
  bool prefix = false, from_key = false;
  [[nodiscard]] Keys keys() const { return select_keys(key, range_end, prefix, from_key); }
};
using RoleFlagsPtr = std::shared_ptr<RoleFlags>;

int run_role_add(Session& session, const RoleFlags& flags) {
  return change_rules(session, {AccessChange::RoleAdd{flags.role}},
                      "role " + flags.role + " added; give it permissions with 'conclavectl role grant'");
}
int run_role_remove(Session& session, const RoleFlags& flags) {
  return change_rules(session, {AccessChange::RoleRemove{flags.role}}, "role " + flags.role + " removed");
}
int run_role_grant(Session& session, const RoleFlags& flags) {
  return change_rules(session, {AccessChange::RoleGrant{flags.role, {flags.keys(), flags.permission}}},
                      "role " + flags.role + " may " + std::string(name_of(flags.permission)) + ": " + keys_text(flags.keys()));
}
int run_role_revoke(Session& session, const RoleFlags& flags) {
  return change_rules(session, {AccessChange::RoleRevoke{flags.role, flags.keys()}},
                      "role " + flags.role + " no longer has a permission on: " + keys_text(flags.keys()));
}

int run_role_show(Session& session, const RoleFlags& flags) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    const auto found =
        std::find_if(rules.roles.begin(), rules.roles.end(), [&](const auto& one) { return one.name == flags.role; });
    if (found == rules.roles.end())
      return report({Errc::invalid_argument, "there is no role '" + flags.role + "'; see `conclavectl role list`"});
    if (session.json()) return print_json(to_json(*found)), exit_ok;
    std::vector<std::vector<std::string>> rows = {{"ROLE", "MAY", "KEYS"}};
    for (auto& row : grant_rows(*found)) rows.push_back(std::move(row));
    print_table(rows);
    return exit_ok;
  });
}

int run_role_list(Session& session, const RoleFlags&) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    Json list = Json::array();
    std::vector<std::vector<std::string>> rows = {{"ROLE", "MAY", "KEYS"}};
    for (const AccessRole& role : rules.roles) {
      list.push_back(to_json(role));
      auto grants = grant_rows(role);
      if (grants.empty()) grants.push_back({role.name, "nothing", ""});
      std::move(grants.begin(), grants.end(), std::back_inserter(rows));
    }
    session.json() ? print_json({{"roles", std::move(list)}}) : print_table(rows);
    return exit_ok;
  });
}

void add_granted_keys(CLI::App& verb, RoleFlags& flags) {
  verb.add_option("KEY", flags.key, "Key or start of the range, including the user's namespace prefix if there is one")->required();
  verb.add_option("END", flags.range_end, "End of the key range (exclusive)");
  verb.add_flag("--prefix", flags.prefix, "Select all keys that start with KEY");
  verb.add_flag("--from-key", flags.from_key, "Select all keys greater than or equal to KEY");
}

}  // namespace

void add_role(CLI::App& app, Run& run) {
  CLI::App* role = app.add_subcommand("role", "Manage roles and their permissions");
  role->require_subcommand(1);
  const auto flags = std::make_shared<RoleFlags>();
  const auto named = [&](const char* verb, const char* text, int (*work)(Session&, const RoleFlags&)) {
    CLI::App* added = add_verb(*role, run, verb, text, flags, work);
    added->add_option("ROLE", flags->role, "Role name")->required();
    return added;
  };
  named("add", "Add a role without permissions", run_role_add);
  named("remove", "Remove a role; its users lose its permissions", run_role_remove);
  CLI::App* grant = named("grant", "Grant a role permission to read or write keys", run_role_grant);
  const std::map<std::string, Permission> permissions = {
      {"read", Permission::read}, {"write", Permission::write}, {"readwrite", Permission::read_write}};
  grant->add_option("PERMISSION", flags->permission, "Permission to grant: read, write or readwrite")
      ->required()
      ->transform(CLI::CheckedTransformer(permissions));
  add_granted_keys(*grant, *flags);
  add_granted_keys(*named("revoke", "Revoke a permission; name the keys exactly as they were granted", run_role_revoke), *flags);
  named("show", "Show the permissions of a role", run_role_show);
  add_verb(*role, run, "list", "List all roles and their permissions", flags, run_role_list);
}

}  // namespace conclave::ctl
