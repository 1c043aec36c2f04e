#include <algorithm>
#include <ctime>

#include "inventory.hpp"

namespace conclave::setup {

std::map<std::string, std::string> Inventory::current_serials() const {
  std::map<std::string, std::string> serials;
  for (const auto& [serial, issued] : certificates) {
    if (issued.revoked_at != 0 || issued.file.empty()) continue;
    std::string& newest = serials[issued.file];
    if (newest.empty() || certificates.at(newest).order < issued.order) newest = serial;
  }
  return serials;
}

std::map<std::string, int> Inventory::valid_epochs() const {
  std::map<std::string, int> epochs;
  for (const auto& [serial, issued] : certificates)
    if (issued.revoked_at != 0) epochs[issued.holder] = std::max(epochs[issued.holder], issued.epoch + 1);
  return epochs;
}

Inventory with_offline_changes(Inventory stored, const Inventory& own, const Inventory& base) {
  // A cluster that was restored from a snapshot file may be behind the directory.
  const auto keep = [is_behind = stored.generation < base.generation](auto& value, const auto& mine, const auto& before) {
    if (is_behind || mine != before) value = mine;
  };
  const std::string stored_backup = stored.backup_to;
  keep(stored.backup_to, own.backup_to, base.backup_to);
  keep(stored.backup_endpoint, own.backup_endpoint, base.backup_endpoint);
  keep(stored.days, own.days, base.days);
  for (const auto& [name, mine] : own.machines) {
    Machine& machine = stored.machines.emplace(name, mine).first->second;
    const Machine before = base.machines.contains(name) ? base.machines.at(name) : mine;
    keep(machine.host, mine.host, before.host);
    keep(machine.programs, mine.programs, before.programs);
    keep(machine.aliases, mine.aliases, before.aliases);
  }
  for (const auto& [user, mine] : own.sharing) keep(stored.sharing.emplace(user, mine).first->second, mine, base.sharing_of(user));

  // The rest only grows. spread_revocations() then drops the holders that are revoked.
  stored.users.insert(own.users.begin(), own.users.end());
  stored.revoked_machines.insert(own.revoked_machines.begin(), own.revoked_machines.end());
  stored.former_backups.insert(own.former_backups.begin(), own.former_backups.end());
  stored.former_backups.insert(stored_backup);
  stored.former_backups.erase(stored.backup_to);
  for (const auto& [serial, mine] : own.certificates) {
    Issued& issued = stored.certificates.emplace(serial, mine).first->second;
    const std::int64_t revoked_at = issued.revoked_at != 0 ? issued.revoked_at : mine.revoked_at;
    const int epoch = std::min(issued.epoch, mine.epoch);
    if (issued.key.empty()) issued = mine;
    issued.revoked_at = revoked_at;
    issued.epoch = epoch;
  }
  if (own.ca_steps > stored.ca_steps) stored.revocation_list = own.revocation_list;
  stored.ca_steps = std::max(own.ca_steps, stored.ca_steps);
  stored.has_agent_login = own.has_agent_login || stored.has_agent_login;
  stored.generation = std::max(own.generation, stored.generation);
  return stored;
}

void spread_revocations(Inventory& inventory, std::set<std::string> ids) {
  for (const auto& [serial, issued] : inventory.certificates)
    if (!issued.key.empty() && (issued.revoked_at != 0 || ids.contains(serial))) ids.insert(issued.key);
  const std::int64_t now = std::max<std::int64_t>(std::time(nullptr), 1);
  for (auto& [serial, issued] : inventory.certificates)
    if (issued.revoked_at == 0 && (ids.contains(serial) || (!issued.key.empty() && ids.contains(issued.key))))
      issued.revoked_at = now;
  std::map<std::string, int> epochs = inventory.valid_epochs();
  std::map<std::string, bool> has_valid;
  for (auto& [serial, issued] : inventory.certificates) {
    if (issued.revoked_at == 0 && issued.epoch < epochs[issued.holder]) issued.revoked_at = now;
    has_valid[issued.holder] = has_valid[issued.holder] || issued.revoked_at == 0;
  }
  for (const auto& [holder, stays] : has_valid) {
    if (stays) {
      inventory.revoked_machines.erase(holder);
      continue;
    }
    inventory.revoked_machines.insert(inventory.machines.extract(holder));
    inventory.users.erase(holder);
  }
}

std::map<std::string, std::string> revoked_ids(const Inventory& inventory) {
  std::map<std::string, std::string> holders;
  for (const auto& [serial, issued] : inventory.certificates)
    if (issued.revoked_at != 0) holders[issued.key.empty() ? serial : issued.key] = issued.holder;
  return holders;
}

}  // namespace conclave::setup
