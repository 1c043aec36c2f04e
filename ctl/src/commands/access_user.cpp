#include <absl/strings/str_join.h>

#include <algorithm>

#include "conclave/credentials.hpp"
#include "rules.hpp"
#include "secret_input.hpp"

namespace conclave::ctl {
namespace {

struct UserFlags {
  std::string user, role, home, password_file;
  bool no_password = false;
  std::uint64_t rate = 0;
};

/// Reads the password from --password-file, or else prompts for it.
Result<std::string> new_password(const UserFlags& flags) {
  if (!flags.password_file.empty()) return read_password(flags.password_file);
  return ask_secret("New password of " + flags.user, true);
}

int run_user_add(Session& session, const UserFlags& flags) {
  std::optional<std::string> password;
  if (!flags.no_password) {
    auto given = new_password(flags);
    if (!given) return report(given.error());
    password = std::move(*given);
  }
  return change_rules(session, {AccessChange::UserAdd{flags.user, std::move(password)}},
                      "user " + flags.user + " added; give it a role with 'conclavectl user grant'");
}
int run_user_password(Session& session, const UserFlags& flags) {
  auto password = new_password(flags);
  if (!password) return report(password.error());
  return change_rules(session, {AccessChange::UserPassword{flags.user, std::move(*password)}},
                      "the password of " + flags.user + " was changed; its clients must log in with the new password");
}
int run_user_remove(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserRemove{flags.user}}, "user " + flags.user + " removed");
}
int run_user_grant(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserGrant{flags.user, flags.role}}, "user " + flags.user + " has role " + flags.role);
}
int run_user_revoke(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserRevoke{flags.user, flags.role}},
                      "user " + flags.user + " no longer has role " + flags.role);
}
int run_user_home(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserHome{flags.user, flags.home}},
                      flags.home.empty() ? "user " + flags.user + " no longer has a namespace"
                                         : "new clients of " + flags.user + " use the namespace " + flags.home);
}
int run_user_limit(Session& session, const UserFlags& flags) {
  return change_rules(
      session, {AccessChange::UserRate{flags.user, flags.rate}},
      flags.rate == 0 ? "user " + flags.user + " no longer has a rate limit"
                      : "each member accepts at most " + std::to_string(flags.rate) + " requests per second from " + flags.user);
}

Json user_json(const AccessUser& user) {
  return {{"user", user.name},
          {"roles", user.roles},
          {"home", to_base64(user.home)},
          {"rate", user.rate},
          {"has_password", user.has_password}};
}

int run_user_show(Session& session, const UserFlags& flags) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    const auto found =
        std::find_if(rules.users.begin(), rules.users.end(), [&](const auto& one) { return one.name == flags.user; });
    if (found == rules.users.end())
      return report({Errc::invalid_argument, "there is no user '" + flags.user + "'; see `conclavectl user list`"});
    Json grants = Json::array();
    std::vector<std::vector<std::string>> rows = {{"ROLE", "MAY", "KEYS"}};
    for (const std::string& name : found->roles) {
      const auto known = std::find_if(rules.roles.begin(), rules.roles.end(), [&](const auto& one) { return one.name == name; });
      const AccessRole role = known == rules.roles.end() ? AccessRole{name} : *known;  // root needs no grants
      grants.push_back(to_json(role));
      for (auto& row : grant_rows(role)) rows.push_back(std::move(row));
    }
    if (session.json()) {
      Json json = user_json(*found);
      json["roles"] = std::move(grants);
      return print_json(std::move(json)), exit_ok;
    }
    if (!found->home.empty()) std::printf("home: %s\n", found->home.c_str());
    if (found->rate != 0)
      std::printf("limit: %llu requests per second on each member\n", static_cast<unsigned long long>(found->rate));
    if (!found->has_password) std::puts("no password: the user authenticates with a client certificate only");
    print_table(rows);
    return exit_ok;
  });
}

int run_user_list(Session& session, const UserFlags&) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    Json list = Json::array();
    std::vector<std::vector<std::string>> rows = {{"USER", "ROLES", "HOME", "RATE", "PASSWORD"}};
    for (const AccessUser& user : rules.users) {
      list.push_back(user_json(user));
      rows.push_back({user.name, absl::StrJoin(user.roles, ","), user.home, user.rate == 0 ? "" : std::to_string(user.rate) + "/s",
                      user.has_password ? "yes" : "no"});
    }
    session.json() ? print_json({{"users", std::move(list)}}) : print_table(rows);
    return exit_ok;
  });
}

}  // namespace

void add_user(CLI::App& app, Run& run) {
  CLI::App* user = app.add_subcommand("user", "Manage users");
  user->require_subcommand(1);
  const auto flags = std::make_shared<UserFlags>();
  const auto named = [&](const char* verb, const char* text, int (*work)(Session&, const UserFlags&)) {
    CLI::App* added = add_verb(*user, run, verb, text, flags, work);
    added->add_option("USER", flags->user, "User name")->required();
    return added;
  };
  const auto with_password = [&](CLI::App* verb) {
    return verb->add_option("--password-file", flags->password_file,
                            "File that contains the user's new password (default: prompt on the terminal)");
  };
  CLI::App* add = named("add", "Add a user without roles", run_user_add);
  CLI::Option* file = with_password(add);
  add->add_flag("--no-password", flags->no_password,
                "Set no password; the user authenticates with a client certificate of the same name")
      ->excludes(file);
  named("remove", "Remove a user", run_user_remove);
  with_password(named("password", "Change a user's password", run_user_password));
  const auto role_verb = [&](const char* verb, const char* text, int (*work)(Session&, const UserFlags&)) {
    named(verb, text, work)->add_option("ROLE", flags->role, "Role name")->required();
  };
  role_verb("grant", "Grant a role to a user", run_user_grant);
  role_verb("revoke", "Revoke a role from a user", run_user_revoke);
  named("home", "Set a user's namespace, a prefix that its clients add to every key", run_user_home)
      ->add_option("PREFIX", flags->home, "Namespace prefix; \"\" removes the namespace")
      ->required();
  named("limit", "Limit a user's request rate", run_user_limit)
      ->add_option("--rate", flags->rate, "Maximum requests per second on each member; 0 means no limit")
      ->required();
  named("show", "Show a user's roles, permissions, namespace and rate limit", run_user_show);
  add_verb(*user, run, "list", "List all users", flags, run_user_list);
}

}  // namespace conclave::ctl
