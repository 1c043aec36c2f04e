#include "cluster.hpp"

#include <algorithm>

#include "conclave/connection_file.hpp"
#include "conclave/program/member_probe.hpp"
#include "settings.hpp"

namespace conclave::setup {

Result<Client> connect_as_root(const Directory& directory, std::chrono::milliseconds timeout) {
  auto options = read_connection_file(directory.path() / "connection.toml");
  if (!options) return fail(options.error());
  options->name = "conclavectl setup";
  options->request_timeout = timeout;
  return Client::open(std::move(*options));
}

Result<std::vector<AccessChange>> missing_users(Client& root, const Inventory& inventory, const std::set<std::string>& users) {
  const auto rules = root.access_list();
  if (!rules) return fail(rules.error().code, "cannot list the cluster's users: " + rules.error().context);
  std::vector<AccessChange> changes;
  for (const std::string& name : users) {
    const auto user = std::ranges::find(rules->users, name, &AccessUser::name);
    const bool has_user = user != rules->users.end();
    const bool has_role = std::ranges::count(rules->roles, name, &AccessRole::name) != 0;
    const bool is_ours =
        std::ranges::any_of(inventory.certificates, [&](const auto& entry) { return entry.second.common_name == name; });
    if ((has_user || has_role) && !is_ours)
      return invalid("the cluster has a user or role " + name + " that `setup` did not make; remove it, or choose another name");
    if (has_user && user->has_password)
      return invalid("the user " + name + " has a password, so no certificate can log in as it; remove the user first");
    // The role is granted last. A user who has one is complete, and later changes are the operator's.
    if (has_user && !user->roles.empty()) continue;
    const Program* const program = find_program(name);
    const Permission permission = program == nullptr || program->writes ? Permission::read_write : Permission::read;
    if (!has_role) changes.push_back({AccessChange::RoleAdd{name}});
    for (const std::string& prefix : program != nullptr ? program->prefixes : std::vector{name + "/"})
      changes.push_back({AccessChange::RoleGrant{name, {Keys::prefix(prefix), permission}}});
    if (!has_user) changes.push_back({AccessChange::UserAdd{name}});
    if (program == nullptr) changes.push_back({AccessChange::UserHome{name, name + "/"}});
    changes.push_back({AccessChange::UserGrant{name, name}});
  }
  return changes;
}

Result<void> try_members(const Inventory& inventory, const TlsOptions& tls, std::chrono::milliseconds timeout) {
  for (const auto& [name, machine] : inventory.machines) {
    if (!machine.is_member()) continue;
    auto client = program::open_one_endpoint({.tls = tls, .request_timeout = timeout, .connect_timeout = timeout},
                                             client_address(machine), true);
    if (!client) return fail(client.error());
    if (const auto status = client->status(); !status) return fail(Errc::not_sent, name + ": " + status.error().context);
  }
  return {};
}

}  // namespace conclave::setup
