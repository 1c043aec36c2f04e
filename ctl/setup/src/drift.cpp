#include <absl/strings/str_join.h>

#include <algorithm>

#include "certificates.hpp"
#include "cluster.hpp"
#include "directory.hpp"
#include "programs.hpp"

namespace conclave::setup {
namespace {

/// Adds what the directory knows and the cluster does not.
Result<Inventory> inventory_with(const std::string& path, Cluster& cluster, Report& problems) {
  auto directory = Directory::open(path);
  const auto taken =
      directory ? directory->take_over(cluster.inventory_text(), cluster.revoked_anywhere().ids) : fail(directory.error());
  if (!taken) return fail(taken.error());
  const std::set<std::string> known = cluster.revoked();
  std::set<std::string> holders;
  for (const auto& [id, holder] : revoked_ids(directory->inventory()))
    if (!known.contains(id)) holders.insert(holder);
  if (!holders.empty())
    problems.push_back("the cluster has no record of the revoked keys of " + absl::StrJoin(holders, ", ") +
                       "; run `conclavectl setup renew " + path + "`");
  return directory->inventory();
}

/// A restore takes the users back in time, but not the inventory.
void find_missing_users(const Inventory& inventory, const AccessList& rules, const std::string& path, Report& problems) {
  std::map<std::string, std::string> commands;
  for (const std::string& user : inventory.users) commands[user] = "user " + path + " " + user;
  for (const auto& [name, machine] : inventory.machines)
    for (const std::string& program : machine.programs)
      for (const std::string& user : users_of(program)) commands.emplace(user, "add " + path + " " + name + " --run " + program);
  if (!inventory.has_agent_login) commands.erase(agent_user);
  for (const AccessUser& user : rules.users) commands.erase(user.name);
  for (const auto& [user, command] : commands)
    problems.push_back("the user " + user + " has certificates, but is not in the cluster; run `conclavectl setup " + command +
                       "`, or revoke them");
}

}  // namespace

Drift find_drift(const ClientOptions& login, const std::string& directory, const std::set<std::string>& serials) {
  Drift drift;
  auto cluster = Cluster::open(login);
  // Without the directory the cluster need not be from `setup`, nor the caller a user.
  if (directory.empty() && (!cluster || cluster->inventory_text().empty())) return drift;
  Result<Inventory> inventory =
      cluster ? parse_inventory(cluster->inventory_text(), "the cluster's inventory") : fail(cluster.error());
  if (cluster && !directory.empty()) inventory = inventory_with(directory, *cluster, drift.problems);
  if (!inventory) return {{"the cluster could not be compared with its inventory: " + inventory.error().context}, {}};
  const std::string path = directory.empty() ? "DIR" : directory;
  find_missing_users(*inventory, cluster->rules(), path, drift.problems);
  std::map<std::string, std::string> current = inventory->current_serials();
  std::map<std::string, std::string> first_steps;
  for (const std::string& serial : serials) {
    const auto found = inventory->certificates.find(serial);
    if (found == inventory->certificates.end()) continue;
    const Issued& issued = found->second;
    const std::string& newest = current[issued.file];
    if (!inventory->machines.contains(issued.holder) || newest == serial) continue;
    std::string& first = first_steps[issued.holder];
    if (!directory.empty() && !newest.empty() &&
        facts_of(read_file(Path(directory) / (issued.file + ".pem")).value_or("")).serial != newest)
      first = "another copy of the directory has made it, so run `conclavectl setup renew " + path + "`, ";
  }
  for (const auto& [name, first] : first_steps)
    drift.old_bundles.push_back(name + " lacks its newest bundle; " + first + "copy " + path + "/machines/" + name +
                                " there, and run `conclavectl setup install BUNDLE`");
  return drift;
}

}  // namespace conclave::setup
