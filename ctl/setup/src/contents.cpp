#include "contents.hpp"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <ctime>

#include "conclave/base/name_hash.hpp"
#include "conclave/net/known_certificates.hpp"
#include "settings.hpp"

namespace conclave::setup {
namespace {

/// The words that go in are part of the inventory's format: other words would outdate every bundle.
Login login_of(NameHash hash, Subject subject, std::string prefix) {
  hash.add(subject.common_name).add(subject.holder).add(subject.host);
  return {std::move(subject), std::move(prefix), std::to_string(hash.value())};
}

}  // namespace

std::map<std::string, std::int64_t> revoked_serials(const Inventory& inventory) {
  std::map<std::string, std::int64_t> revoked;
  for (const auto& [serial, issued] : inventory.certificates) {
    if (issued.revoked_at == 0) continue;
    revoked[serial] = issued.revoked_at;
    if (!issued.key.empty()) revoked[net::serial_for_key(issued.key)] = issued.revoked_at;
  }
  return revoked;
}

std::map<std::string, Logins> logins_of(const Inventory& inventory) {
  NameHash of_all;
  of_all.add(std::to_string(inventory.ca_steps));
  for (const auto& [name, machine] : inventory.machines)
    if (machine.is_member()) of_all.add(name).add(machine.host);
  NameHash of_members = of_all;
  of_members.add(inventory.backup_to).add(inventory.backup_endpoint);
  for (const auto& [serial, time] : revoked_serials(inventory)) of_members.add(serial);

  std::map<std::string, Logins> logins;
  for (const std::string& user : inventory.users) logins[user]["users/" + user + "/client"] = login_of(of_all, {user, user}, "");
  for (const auto& [name, machine] : inventory.machines) {
    Logins& own = logins[name];
    const std::string tls = "machines/" + name + "/etc/conclave/tls/";
    for (const std::string& each : machine.programs) {
      const Program* const program = find_program(each);
      if (program == nullptr) continue;
      for (const auto& [unit, user] : program->users) {
        const Subject subject{user == agent_user && !inventory.has_agent_login ? "scheduler" : user, name};
        // locksmithd reads its directory itself. The other units get each FILE from systemd, as tls_FILE.
        own[tls + unit + "/client"] = login_of(of_all, subject, unit == "locksmithd" ? "" : "tls_");
      }
    }
    if (!machine.is_member()) continue;
    std::string hosts = machine.host;
    for (const std::string& alias : machine.aliases) hosts += "," + alias;
    // The doctor sees no program that lacks its login, so the member's certificate stands for the whole bundle.
    const NameHash hash = NameHash(of_members).add(absl::StrJoin(machine.programs, ","));
    own[tls + "conclaved/member"] = login_of(hash, {member_common_name, name, hosts}, "");
  }
  return logins;
}

bool is_near_end(const Inventory& inventory, const Issued& issued) {
  constexpr std::int64_t day_seconds = 86400;
  return issued.expires_at < std::time(nullptr) + std::min(inventory.days * day_seconds / 3, 30 * day_seconds);
}

}  // namespace conclave::setup
