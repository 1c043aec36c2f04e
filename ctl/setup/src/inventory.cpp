#include "inventory.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "certificates.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/text.hpp"
#include "programs.hpp"

namespace conclave::setup {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Machine, host, programs)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Issued, holder, common_name, host, authority, revoked_at)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Inventory, id, generation, backup_to, backup_endpoint, days, machines, users, certificates,
                                   revocation_list, ca_steps)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Manifest, cluster, generation, machine, host, files)

namespace {

template <class Record>
Result<Record> read_record(const Path& file) {
  const auto text = read_file(file);
  if (!text) return fail(text.error());
  try {
    const auto json = nlohmann::json::parse(*text);
    auto record = json.get<Record>();
    // Writing the record back would drop what a newer release, or an operator, has added.
    if (nlohmann::json(record).size() != json.size())
      return invalid(file.string() + " has a field that this release does not know");
    return record;
  } catch (const nlohmann::json::exception& error) {
    return invalid(file.string() + " is damaged: " + error.what());
  }
}

bool is_host_name(const std::string& host) {
  const std::vector<std::string> labels = absl::StrSplit(host, '.');
  const auto is_label = [](const std::string& label) {
    return is_name(label) && label.size() < 64 && label.front() != '-' && label.back() != '-' && label.find('_') == label.npos;
  };
  // A last label that begins with a digit is a mistyped address, such as 10.0.0.256.
  return host.size() <= 253 && std::ranges::all_of(labels, is_label) &&
         !absl::ascii_isdigit(static_cast<unsigned char>(labels.back()[0]));
}

bool is_loopback(const std::string& host) {
  return host == "localhost" || host == "::1" || (host.starts_with("127.") && is_ip_address(host));
}

Result<void> validate_name(const std::string& name) {
  if (is_name(name) && name.front() != '.' && name.front() != '-') return {};
  return invalid("invalid name '" + name + "': use 1 to 64 letters, digits, '-', '_' or '.', and do not begin with '-' or '.'");
}

Result<void> validate_machines(const std::map<std::string, Machine>& machines) {
  std::map<std::string, std::string> names;
  for (const auto& [name, machine] : machines) {
    if (auto valid = validate_name(name); !valid) return valid;
    if (machine.host == "0.0.0.0" || machine.host == "::" || !(is_ip_address(machine.host) || is_host_name(machine.host)))
      return invalid("invalid address '" + machine.host + "' of " + name +
                     ": expected its IP address or host name, without a port");
    if (const auto [other, is_new] = names.emplace(machine.host, name); !is_new)
      return invalid(other->second + " and " + name + " have the same address, " + machine.host);
    if (const auto& first = *machines.begin(); is_loopback(machine.host) != is_loopback(first.second.host))
      return invalid(first.first + " and " + name + " could not reach each other, because one has a loopback address");
    for (const std::string& program : machine.programs)
      if (program != "member" && find_program(program) == nullptr)
        return invalid("unknown program '" + program + "': expected member, locksmith, discovery, scheduler or balancer");
  }
  const auto members = std::ranges::count_if(machines, [](const auto& entry) { return entry.second.is_member(); });
  if (members < 1 || members > 9) return invalid("a cluster needs 1 to 9 members, and would have " + std::to_string(members));
  return {};
}

Result<void> validate_backup(const std::string& place, const std::string& endpoint) {
  const std::string both = place + " " + endpoint;
  if (!decode_text(" " + both, "") || std::ranges::any_of(both, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
    return invalid("the backup's location must be UTF-8 without control characters");
  const bool is_bucket = place.starts_with("s3://") && is_name(place.substr(5, place.find('/', 5) - 5));
  if (!is_bucket && !place.starts_with('/'))
    return invalid("invalid backup location '" + place + "': expected an absolute path or s3://BUCKET/PREFIX");
  if (endpoint.empty()) return {};
  if (!is_bucket) return invalid("--backup-endpoint requires --backup-to s3://BUCKET/PREFIX");
  if ((endpoint.starts_with("http://") || endpoint.starts_with("https://")) && !endpoint.ends_with("//")) return {};
  return invalid("invalid backup endpoint '" + endpoint + "': expected http(s)://HOST[:PORT]");
}

}  // namespace

Result<void> validate(const Inventory& inventory) {
  if (auto valid = validate_machines(inventory.machines); !valid) return valid;
  for (const std::string& user : inventory.users) {
    if (auto valid = validate_name(user); !valid) return valid;
    if (inventory.machines.contains(user)) return invalid("a user and a machine cannot both be named " + user);
    // etcd's v2 API gives the role guest to everybody.
    if (user == "root" || user == "guest") return invalid("the name " + user + " is reserved");
    if (find_program(user) != nullptr) return invalid("the name " + user + " is reserved for `setup add --run " + user + "`");
  }
  if (inventory.days < 1 || inventory.days > 3000) return invalid("a certificate must last 1 to 3000 days");
  if (!is_name(inventory.id) || inventory.id.size() > 32 || inventory.ca_steps < 0) return invalid("invalid id or ca_steps");
  return validate_backup(inventory.backup_to, inventory.backup_endpoint);
}

std::string normal_host(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  ::in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (::inet_pton(AF_INET6, host.c_str(), &address) == 1) return ::inet_ntop(AF_INET6, &address, text.data(), INET6_ADDRSTRLEN);
  return absl::AsciiStrToLower(host);
}

Result<Inventory> read_inventory(const Path& file) { return read_record<Inventory>(file); }
Result<Manifest> read_manifest(const Path& file) { return read_record<Manifest>(file); }
std::string to_text(const Inventory& inventory) { return nlohmann::json(inventory).dump(2) + "\n"; }
std::string to_text(const Manifest& manifest) { return nlohmann::json(manifest).dump(2) + "\n"; }

}  // namespace conclave::setup
