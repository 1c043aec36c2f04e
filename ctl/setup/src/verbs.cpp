#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "cluster.hpp"
#include "conclave/setup/setup.hpp"

namespace conclave::setup {
namespace {

/// Each item is NAME=HOST, or the name of a known machine. Items may also have commas between, as in conclaved's --members.
Result<void> enter_machines(Inventory& inventory, const std::vector<std::string>& words, const std::set<std::string>& programs) {
  const std::vector<std::string> items = absl::StrSplit(absl::StrJoin(words, ","), ',');
  std::set<std::string> seen;
  for (const std::string& item : items) {
    const std::string name = item.substr(0, item.find('='));
    if (!seen.insert(name).second) return invalid("the machine " + name + " is named twice");
    Machine& machine = inventory.machines[name];
    const std::string host = name == item ? machine.host : normal_host(item.substr(name.size() + 1));
    if (host.empty()) return invalid("'" + item + "' has no address: expected NAME=HOST");
    if (!machine.host.empty() && machine.host != host) return invalid(name + " already has the address " + machine.host);
    machine.host = host;
    machine.programs.insert(programs.begin(), programs.end());
  }
  return validate(inventory);
}

/// Saves the directory, and says which folders the operator must copy. `notes` follow if there are any such.
Result<Report> save_and_report(Directory& directory, const Report& notes = {}, bool renews = false) {
  const auto changed = directory.save(renews);
  if (!changed) return fail(changed.error());
  if (changed->empty()) return Report{"The files in " + directory.path().string() + " are up to date."};
  Report report;
  for (const std::string& folder : *changed) report.push_back("Wrote " + (directory.path() / folder).string());
  if (changed->begin()->starts_with("machines/"))
    report.emplace_back(
        "Next: copy each of these bundles to its machine, and run `conclavectl setup install BUNDLE` there as root.");
  if (changed->rbegin()->starts_with("users/"))
    report.emplace_back("Next: give each user's folder to its program, which connects with the file connection.toml in it.");
  report.insert(report.end(), notes.begin(), notes.end());
  return report;
}

/// The files come before the users, because the record of a certificate marks a user as ours when the command is repeated.
Result<Report> save_with_users(Directory& directory, const std::set<std::string>& users, std::chrono::milliseconds timeout) {
  if (users.empty()) return save_and_report(directory);
  auto root = connect_as_root(directory, timeout);
  if (!root) return fail(root.error());
  const auto changes = missing_users(*root, directory.inventory(), users);
  if (!changes) return fail(changes.error());
  auto report = save_and_report(directory);
  if (!report) return report;
  for (const AccessChange& change : *changes)
    if (const auto done = root->access_change(change); !done)
      return fail(done.error().code,
                  "the files are written, but a user is incomplete; repeat the command: " + done.error().context);
  if (!changes->empty()) report->insert(report->begin(), "Users in the cluster: " + absl::StrJoin(users, ", "));
  return report;
}

bool is_part_of(const Inventory& wanted, const Inventory& existing) {
  return wanted.backup_to == existing.backup_to && wanted.backup_endpoint == existing.backup_endpoint &&
         std::ranges::all_of(wanted.machines, [&](const auto& entry) {
           const auto found = existing.machines.find(entry.first);
           return found != existing.machines.end() && found->second.is_member() && found->second.host == entry.second.host;
         });
}

/// All files of a backup location have one key. So only a new location may get a new key, if the operator has put the old one
/// aside.
Result<void> move_backup(Directory& directory, const Arguments& arguments) {
  Inventory& inventory = directory.inventory();
  const bool is_new = Path(inventory.backup_to) / "" != Path(arguments.backup_to) / "";
  inventory.backup_to = arguments.backup_to;
  if (!arguments.backup_endpoint.empty() || !arguments.backup_to.starts_with("s3://"))
    inventory.backup_endpoint = arguments.backup_endpoint;
  if (auto valid = validate(inventory); !valid) return valid;
  return is_new ? directory.create_backup_key() : Result<void>();
}

/// A member that has missed a step would be cut off by the next one.
Result<void> check_previous_ca_step(const Directory& directory, const Arguments& arguments) {
  const int newest = directory.inventory().newest_ca();
  const std::string certificate = directory.ca_file(newest, ".pem");
  const bool signs = arguments.step == "sign";
  const TlsOptions tls =
      signs ? TlsOptions{directory.path() / "ca.pem", certificate, directory.ca_file(newest, ".key")} : TlsOptions{certificate};
  const auto tried = try_members(directory.inventory(), tls, arguments.timeout);
  if (tried) return {};
  return fail(tried.error().code,
              std::string("cannot confirm that every member ") + (signs ? "trusts" : "has a certificate of") +
                  " the new CA; install the bundles first, or pass --force if a member is down: " + tried.error().context);
}

}  // namespace

Result<Report> create(const Arguments& arguments) {
  // Without this check a forgotten directory would cost the cluster its first member.
  if (Path(arguments.directory).filename().string().find('=') != std::string::npos)
    return invalid("'" + arguments.directory + "' looks like a machine; name the directory first, without '='");
  Inventory wanted;
  wanted.id = random_hex(8);
  wanted.backup_to = arguments.backup_to;
  wanted.backup_endpoint = arguments.backup_endpoint;
  if (arguments.days != 0) wanted.days = arguments.days;
  if (const auto entered = enter_machines(wanted, arguments.machines, {"member"}); !entered) return fail(entered.error());
  auto directory = Directory::open_or_create(arguments.directory, wanted);
  if (!directory) return fail(directory.error());
  if (!is_part_of(wanted, directory->inventory()) || (arguments.days != 0 && arguments.days != directory->inventory().days))
    return invalid(arguments.directory + " has a cluster with other members or options; use `setup add`, or name a new directory");
  Report notes{"Keep a copy of " + arguments.directory + " in a safe place: a restore needs its backup.key and root.password."};
  if (wanted.machines.size() < 3)
    notes.emplace_back("Warning: with fewer than three members, the cluster stops whenever one is down.");
  constexpr std::array writable{"s3://", "/mnt/", "/srv/", "/var/backups/"};
  if (std::ranges::none_of(writable, [&](const char* place) { return wanted.backup_to.starts_with(place); }))
    notes.push_back("Warning: conclaved.service cannot write to " + wanted.backup_to +
                    " without a drop-in that sets ReadWritePaths.");
  return save_and_report(*directory, notes);
}

Result<Report> add_machines(const Arguments& arguments) {
  auto directory = Directory::open(arguments.directory);
  if (!directory) return fail(directory.error());
  std::set<std::string> programs = absl::StrSplit(absl::StrJoin(arguments.programs, ","), ',');
  if (const auto entered = enter_machines(directory->inventory(), arguments.machines, programs); !entered)
    return fail(entered.error());
  programs.erase("member");
  return save_with_users(*directory, programs, arguments.timeout);
}

Result<Report> add_user(const Arguments& arguments) {
  auto directory = Directory::open(arguments.directory);
  if (!directory) return fail(directory.error());
  directory->inventory().users.insert(arguments.name);
  if (const auto valid = validate(directory->inventory()); !valid) return fail(valid.error());
  return save_with_users(*directory, {arguments.name}, arguments.timeout);
}

Result<Report> renew(const Arguments& arguments) {
  auto directory = Directory::open(arguments.directory);
  if (!directory) return fail(directory.error());
  Inventory& inventory = directory->inventory();
  if (arguments.days != 0) inventory.days = arguments.days;
  Report notes{"The new certificates last " + std::to_string(inventory.days) + " days."};
  if (!arguments.backup_to.empty()) {
    if (const auto moved = move_backup(*directory, arguments); !moved) return fail(moved.error());
    notes.emplace_back("To apply the backup's settings, install with --replace, and restart one member at a time.");
  }
  return save_and_report(*directory, notes, true);
}

Result<Report> revoke(const Arguments& arguments) {
  auto directory = Directory::open(arguments.directory);
  if (!directory) return fail(directory.error());
  Inventory& inventory = directory->inventory();
  const std::string& name = arguments.name;
  if (std::ranges::none_of(inventory.certificates, [&](const auto& entry) { return entry.second.holder == name; }))
    return invalid(arguments.directory + " has no machine or user '" + name + "'");
  // Certificates from before a renewal are still valid, and have the same key.
  for (auto& [serial, issued] : inventory.certificates) {
    if (issued.holder != name || issued.revoked_at != 0) continue;
    issued.revoked_at = std::max<std::int64_t>(std::time(nullptr), 1);
    inventory.revocation_list.clear();
  }
  Report notes{"A member accepts the certificates of " + name + " until it has its new bundle."};
  if (const auto machine = inventory.machines.extract(name); machine && machine.mapped().is_member())
    notes.push_back("If it is still a member, run `conclavectl member remove " + name +
                    "` first. That machine also has root's password and the backup key.");
  inventory.users.erase(name);
  return save_and_report(*directory, notes);
}

Result<Report> new_ca(const Arguments& arguments) {
  auto directory = Directory::open(arguments.directory);
  if (!directory) return fail(directory.error());
  Inventory& inventory = directory->inventory();
  const auto step = [&](int offset) -> std::string {
    return std::array{"trust", "sign", "retire"}[static_cast<std::size_t>((inventory.ca_steps + offset) % 3)];
  };
  if (inventory.ca_steps > 0 && arguments.step == step(-1)) return save_and_report(*directory);
  if (arguments.step != step(0)) return invalid("the next step is " + step(0) + ", not " + arguments.step);
  ++inventory.ca_steps;
  const auto ready = arguments.step == "trust" ? directory->create_newest_ca()
                     : arguments.force         ? Result<void>()
                                               : check_previous_ca_step(*directory, arguments);
  if (!ready) return fail(ready.error());
  if (arguments.step == "sign") inventory.revocation_list.clear();
  return save_and_report(*directory, {arguments.step == "retire" ? "After that, nothing trusts the old CA."
                                                                 : "After that, take the step " + step(0) + "."});
}

}  // namespace conclave::setup
