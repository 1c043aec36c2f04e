#include <fstream>

#include "verbs.hpp"

namespace conclave::kubernetes {

Result<void> add_fleetlock_user(const program::ConnectionFlags& login, const std::string& password_file) {
  const std::string name = "fleetlock";
  std::string password;
  if (!(std::ifstream(password_file) >> password)) return fail(Errc::io_error, password_file + " holds no password");
  auto client = program::open_client(login, program_name);
  if (!client) return fail(client.error());
  const auto rules = client->access_list({login.timeout});
  if (!rules) return fail(rules.error());
  std::vector<AccessChange> changes;
  if (std::ranges::count(rules->roles, name, &AccessRole::name) == 0) changes.push_back({AccessChange::RoleAdd{name}});
  for (const char* const prefix : {"/conclave/reboot/", "/conclave/gone/conclave/reboot/"})
    changes.push_back({AccessChange::RoleGrant{name, {Keys::prefix(prefix), Permission::read_write}}});
  const bool exists = std::ranges::count(rules->users, name, &AccessUser::name) > 0;
  changes.push_back(exists ? AccessChange{AccessChange::UserPassword{name, password}}
                           : AccessChange{AccessChange::UserAdd{name, password}});
  changes.push_back({AccessChange::UserGrant{name, name}});
  for (AccessChange& change : changes) {
    // Another pod may be doing the same.
    if (auto done = client->access_change(std::move(change), {login.timeout}); !done && done.error().code != Errc::already_exists)
      return done;
  }
  return {};
}

}  // namespace conclave::kubernetes
