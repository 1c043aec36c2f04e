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

/// From the file, or from the terminal.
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
                      "user " + flags.user + " added, without a role");
}
int run_user_password(Session& session, const UserFlags& flags) {
  auto password = new_password(flags);
  if (!password) return report(password.error());
  return change_rules(session, {AccessChange::UserPassword{flags.user, std::move(*password)}},
                      "the password of " + flags.user + " is changed; clients log in again");
}
int run_user_remove(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserRemove{flags.user}}, "user " + flags.user + " removed");
}
int run_user_grant(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserGrant{flags.user, flags.role}}, "user " + flags.user + " has role " + flags.role);
}
int run_user_revoke(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserRevoke{flags.user, flags.role}},
                      "user " + flags.user + " has role " + flags.role + " no more");
}
int run_user_home(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserHome{flags.user, flags.home}},
                      flags.home.empty()
                          ? "user " + flags.user + " has no home any more"
                          : "clients of " + flags.user + " that begin from now on have their keys below " + flags.home);
}
int run_user_limit(Session& session, const UserFlags& flags) {
  return change_rules(session, {AccessChange::UserRate{flags.user, flags.rate}},
                      flags.rate == 0
                          ? "user " + flags.user + " has no limit any more"
                          : "each member takes " + std::to_string(flags.rate) + " requests a second from " + flags.user);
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
    if (found == rules.users.end()) return report({Errc::invalid_argument, "there is no user '" + flags.user + "'"});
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
      std::printf("limit: %llu requests a second at each member\n", static_cast<unsigned long long>(found->rate));
    if (!found->has_password) std::puts("no password: only a certificate of that name proves who asks");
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
      rows.push_back({user.name, joined(user.roles), user.home, user.rate == 0 ? "" : std::to_string(user.rate) + "/s",
                      user.has_password ? "yes" : "no"});
    }
    session.json() ? print_json({{"users", std::move(list)}}) : print_table(rows);
    return exit_ok;
  });
}

}  // namespace

void add_user(CLI::App& app, Run& run) {
  CLI::App* user = app.add_subcommand("user", "Who may log in");
  user->require_subcommand(1);
  const auto flags = std::make_shared<UserFlags>();
  const auto named = [&](const char* verb, const char* text, int (*work)(Session&, const UserFlags&)) {
    CLI::App* added = add_rules_verb(*user, run, verb, text, flags, work);
    added->add_option("USER", flags->user, "the name")->required();
    return added;
  };
  const auto with_password = [&](CLI::App* verb) {
    return verb->add_option("--password-file", flags->password_file, "holds the new password; without it the terminal is asked");
  };
  CLI::App* add = named("add", "Add a user, without a role", run_user_add);
  CLI::Option* file = with_password(add);
  add->add_flag("--no-password", flags->no_password, "only a certificate of that name proves who asks")->excludes(file);
  named("remove", "Remove a user", run_user_remove);
  with_password(named("password", "Change a password", run_user_password));
  const auto role_verb = [&](const char* verb, const char* text, int (*work)(Session&, const UserFlags&)) {
    named(verb, text, work)->add_option("ROLE", flags->role, "its name")->required();
  };
  role_verb("grant", "Give a role to a user", run_user_grant);
  role_verb("revoke", "Take a role from a user", run_user_revoke);
  named("home", "Put a prefix before all keys of the user's clients, which do not show it", run_user_home)
      ->add_option("PREFIX", flags->home, "\"\" for none")
      ->required();
  named("limit", "Limit how much a user asks", run_user_limit)
      ->add_option("--rate", flags->rate, "requests that each member takes in a second; 0: no limit")
      ->required();
  named("show", "Show what a user may do", run_user_show);
  add_rules_verb(*user, run, "list", "List the users", flags, run_user_list);
}

}  // namespace conclave::ctl
