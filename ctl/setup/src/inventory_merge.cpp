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

void merge_into(Inventory& own, const Inventory& base, const Inventory& stored) {
  // A cluster that was restored from a snapshot file may be behind the directory.
  const auto follow = [is_behind = stored.generation < base.generation](auto& value, const auto& before, const auto& theirs) {
    if (value == before && !is_behind) value = theirs;
  };
  follow(own.backup_to, base.backup_to, stored.backup_to);
  follow(own.backup_endpoint, base.backup_endpoint, stored.backup_endpoint);
  follow(own.days, base.days, stored.days);
  follow(own.revocation_list, base.revocation_list, stored.revocation_list);
  for (const auto& [name, theirs] : stored.machines) {
    Machine& machine = own.machines.emplace(name, theirs).first->second;
    const auto before = base.machines.find(name);
    if (before == base.machines.end()) continue;
    follow(machine.host, before->second.host, theirs.host);
    follow(machine.programs, before->second.programs, theirs.programs);
    follow(machine.aliases, before->second.aliases, theirs.aliases);
  }
  for (const auto& [user, theirs] : stored.sharing)
    follow(own.sharing.emplace(user, theirs).first->second, base.sharing_of(user), theirs);
  own.users.insert(stored.users.begin(), stored.users.end());
  for (const auto& [serial, theirs] : stored.certificates) {
    Issued& issued = own.certificates.emplace(serial, theirs).first->second;
    const std::int64_t revoked_at = std::max(issued.revoked_at, theirs.revoked_at);
    const int epoch = std::min(issued.epoch, theirs.epoch);
    if (issued.key.empty() || theirs.order > issued.order) issued = theirs;
    issued.revoked_at = revoked_at;
    issued.epoch = epoch;
  }
  own.has_agent_login = own.has_agent_login || stored.has_agent_login;
  own.generation = std::max(own.generation, stored.generation);
  own.ca_steps = std::max(own.ca_steps, stored.ca_steps);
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
    if (stays) continue;
    inventory.machines.erase(holder);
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
