#include "migration.hpp"

#include <algorithm>

#include "contents.hpp"

namespace conclave::setup {
namespace {

/// Version 0.4 recorded only serial numbers, but a key must be revoked with all the certificates that it may ever get.
void complete_certificates(Inventory& inventory, const Path& directory) {
  std::map<std::string, std::set<std::int64_t>> revocations;
  for (const auto& [serial, issued] : inventory.certificates)
    if (issued.revoked_at != 0) revocations[issued.holder].insert(issued.revoked_at);
  for (auto& [serial, issued] : inventory.certificates) {
    const auto& times = revocations[issued.holder];
    issued.epoch = static_cast<int>(std::distance(times.begin(), times.find(issued.revoked_at)));
  }
  std::error_code failed;
  for (std::filesystem::recursive_directory_iterator entry(directory, failed), end; !failed && entry != end;
       entry.increment(failed)) {
    if (entry->path().filename() != "client.pem" && entry->path().filename() != "member.pem") continue;
    const CertificateFacts facts = facts_of(read_file(entry->path()).value_or(""));
    const auto found = inventory.certificates.find(facts.serial);
    if (found == inventory.certificates.end()) continue;
    Issued& issued = found->second;
    const std::string stem = entry->path().lexically_relative(directory).replace_extension();
    if (stem.starts_with("machines/" + issued.holder + "/") || stem.starts_with("users/" + issued.holder + "/")) issued.file = stem;
    issued.key = facts.key;
    issued.expires_at = facts.expires_at;
    issued.order = std::max(issued.order, facts.valid_from);
  }
}

/// Versions up to 0.5 recorded no contents, but kept each newest certificate in step with their inventory.
void add_missing_contents(Inventory& inventory) {
  if (!std::ranges::all_of(inventory.certificates, [](const auto& entry) { return entry.second.contents.empty(); })) return;
  const std::map<std::string, std::string> newest = inventory.current_serials();
  for (const auto& [holder, logins] : logins_of(inventory))
    for (const auto& [stem, login] : logins)
      if (newest.contains(stem)) inventory.certificates.at(newest.at(stem)).contents = login.contents;
}

}  // namespace

void migrate(Inventory& inventory, const Path& directory) {
  // Version 0.4 stored no inventory in the cluster, so it kept no base either.
  if (!directory.empty() && !is_present(directory / base_file)) complete_certificates(inventory, directory);
  add_missing_contents(inventory);
}

}  // namespace conclave::setup
